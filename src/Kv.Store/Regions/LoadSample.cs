using Kv.Base;
using Kv.Protocol;

namespace Kv.Store.Regions;

/// <summary>A sampled request, by internal keys.</summary>
/// <param name="Key">Stands for the request.</param>
/// <param name="First">The lowest key of its scanned rows, or of its transaction.</param>
/// <param name="Last">The highest one, or the end of a range.</param>
internal sealed record LoadSample(byte[] Key, byte[] First, byte[] Last)
{
    public static LoadSample OfKey(byte[] key) => new(key, key, key);

    /// <summary>Empty user keys are left out.</summary>
    public static LoadSample Spanning(byte[] key, IEnumerable<ReadOnlyMemory<byte>> userKeys)
    {
        (ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> last) = (default, default);
        foreach (ReadOnlyMemory<byte> one in userKeys.Where(static one => !one.IsEmpty))
        {
            first = first.IsEmpty || one.Span.SequenceCompareTo(first.Span) < 0 ? one : first;
            last = one.Span.SequenceCompareTo(last.Span) > 0 ? one : last;
        }

        byte[][] keys = first.IsEmpty ? [key] : [key, KeySpace.ToInternal(first.Span), KeySpace.ToInternal(last.Span)];
        return new LoadSample(key, keys.Min(KeyOrder.Instance)!, keys.Max(KeyOrder.Instance)!);
    }

    public bool IsCutBy(byte[] splitKey) =>
        KeyOrder.Instance.Compare(First, splitKey) < 0 && KeyOrder.Instance.Compare(splitKey, Last) <= 0;
}
