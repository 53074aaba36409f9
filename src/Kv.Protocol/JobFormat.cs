namespace Kv.Protocol;

/// <summary>What stores and clients share of a queue's rows (docs/internals/queues.md).</summary>
public static class JobFormat
{
    /// <summary>Follows the queue's name in each of its keys.</summary>
    public const string Mark = "#queue/";

    public const int HeaderBytesMax = 32 << 10;
    public const int PayloadBytesMax = 64 << 10;

    /// <summary>The length of the value's first line; -1 = the value does not have the form of a job.</summary>
    public static int HeaderBytesOf(ReadOnlySpan<byte> value)
    {
        int end = value[..Math.Min(value.Length, HeaderBytesMax + 1)].IndexOf((byte)'\n');
        return value.Length - end - 1 > PayloadBytesMax ? -1 : end;
    }
}
