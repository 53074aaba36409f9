using System.Globalization;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>When a storage quota is reached, and how that is worded.</summary>
public static class QuotaRules
{
    public const int CountMax = 256;
    public const int PrefixBytesMax = 256;

    public static bool IsReached(Quota quota) => quota.UsedBytes >= quota.BytesMax;

    /// <summary>The alert has the same threshold.</summary>
    public static bool IsNear(Quota quota) => quota.UsedBytes >= 0.8 * quota.BytesMax;

    public static string Describe(Quota quota) =>
        $"the prefix '{Need.TextOf(quota.Prefix)}' holds about {TextOf(quota.UsedBytes)}, and its storage quota is "
        + TextOf(quota.BytesMax);

    private static string TextOf(ulong bytes) => bytes < 1 << 20
        ? $"{bytes} bytes"
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0.#} MiB");
}
