using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>The levels of a scan with a delimiter, for which stores and clients return one row each.</summary>
public static class ScanLevels
{
    /// <summary>The key up to and with its first delimiter after the prefix; empty = it has none there.</summary>
    public static ReadOnlySpan<byte> Of(ReadOnlySpan<byte> key, long prefixBytes, ReadOnlySpan<byte> delimiter)
    {
        int at = delimiter.IsEmpty || prefixBytes > key.Length ? -1 : key[(int)prefixBytes..].IndexOf(delimiter);
        return at < 0 ? default : key[..((int)prefixBytes + at + delimiter.Length)];
    }

    public static ReadOnlySpan<byte> Of(ReadOnlySpan<byte> key, ScanRequest scan) =>
        scan.Reverse ? default : Of(key, scan.PrefixBytes, scan.Delimiter.Span);
}
