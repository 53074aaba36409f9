namespace Kv.Grains;

public interface IWriterGrain : IGrainWithIntegerKey
{
    Task WriteAsync();
}
