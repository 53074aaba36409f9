namespace Kv.Orleans.Tests.Silos;

public interface ICartGrain : IGrainWithIntegerKey
{
    Task SetAsync(string items);

    Task<string> GetAsync();

    Task RemindAsync();
}
