using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>Adds up the sizes below a prefix, by their next level.</summary>
public sealed class SizeSums(ByteString prefix)
{
    public const int LevelsMax = 1_000;
    public const int PrefixBytesMax = 1_024;

    private readonly Dictionary<ByteString, PrefixSize> _levels = [];
    private readonly PrefixSize _total = new() { Prefix = prefix };

    /// <summary>A size without a prefix counts only in the total.</summary>
    public void Add(PrefixSize size) => Add(new PrefixSizesResponse { Levels = { size }, Total = size });

    public void Add(PrefixSizesResponse part)
    {
        AddTo(_total, part.Total);
        foreach (PrefixSize level in part.Levels.Where(static level => !level.Prefix.IsEmpty))
        {
            _levels.TryAdd(level.Prefix, new PrefixSize { Prefix = level.Prefix });
            AddTo(_levels[level.Prefix], level);
        }
    }

    public PrefixSizesResponse ToResponse() => new()
    {
        Levels = { _levels.Values.OrderByDescending(static level => level.Bytes).Take(LevelsMax) },
        Total = _total,
    };

    private static void AddTo(PrefixSize sum, PrefixSize size)
    {
        sum.Bytes += size.Bytes;
        sum.DiskBytes += size.DiskBytes;
    }
}
