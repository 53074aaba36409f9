using System.Text;
using Kv.Protocol;

namespace Kv.Placement.Administration;

/// <summary>Checks the keys at which an administrator wants a region to be split.</summary>
internal static class SplitKeyCheck
{
    private const int ShownBytesMax = 40;

    /// <summary>Why the region cannot be split at these keys, which are internal; null = it can.</summary>
    public static string? Refuse(RegionDescriptor region, IReadOnlyList<byte[]> keys)
    {
        for (int i = 0; i < keys.Count; i++)
        {
            ReadOnlySpan<byte> key = keys[i];
            int order = i == 0 ? 1 : key.SequenceCompareTo(keys[i - 1]);
            string? wrong =
                order == 0 ? "is given twice"
                : order < 0 ? "follows a greater key; split keys must be in ascending order"
                : key.SequenceEqual(region.Start) ? $"is where region {region.Id} begins already"
                : !region.Contains(key) ? $"is outside region {region.Id}"
                : key.Length - 1 > Limits.KeyBytesCeiling
                    ? $"has {key.Length - 1} bytes; allowed are 1 to {Limits.KeyBytesCeiling}"
                : null;
            if (wrong is not null)
            {
                return $"split key {Describe(key)} {wrong}";
            }
        }

        return null;
    }

    /// <summary>An internal key as its caller wrote it, cut to one short line.</summary>
    public static string Describe(ReadOnlySpan<byte> internalKey)
    {
        ReadOnlySpan<byte> key = KeySpace.ToUser(internalKey);
        ReadOnlySpan<byte> shown = key[..Math.Min(key.Length, ShownBytesMax)];
        string text = shown.ContainsAnyExceptInRange((byte)0x20, (byte)0x7E)
            ? $"0x{Convert.ToHexStringLower(shown)}"
            : $"\"{Encoding.ASCII.GetString(shown)}\"";
        return shown.Length < key.Length ? $"{text}… ({key.Length} bytes)" : text;
    }
}
