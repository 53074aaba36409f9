using System.Globalization;
using Google.Protobuf;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>When a storage quota is reached, and how that is worded.</summary>
public static class QuotaRules
{
    public const int CountMax = 256;
    public const int PrefixBytesMax = 256;

    public static bool IsReached(Quota quota) => quota.UsedBytes >= quota.BytesMax;

    /// <summary>Whether somebody has used the writes that are left to workers to add jobs or data.</summary>
    public static bool RejectsWorkers(Quota quota) => quota.HasJobBytesMax && quota.JobBytes > quota.JobBytesMax;

    /// <summary>
    /// The regions are counted at different times, so a job that moves between them may be missed or counted twice.
    /// </summary>
    public static ulong JobBytesMaxFor(ulong jobBytes) => jobBytes + (jobBytes / 4) + (1 << 20);

    /// <summary>Whether two lists of reached quotas reject the same writes, and have the same limits.</summary>
    public static bool RejectAlike(IEnumerable<Quota> some, IEnumerable<Quota> others)
    {
        return some.Select(EffectOf).SequenceEqual(others.Select(EffectOf));

        static (ByteString, ulong, ulong, bool) EffectOf(Quota quota) =>
            (quota.Prefix, quota.BytesMax, quota.JobBytesMax, RejectsWorkers(quota));
    }

    /// <summary>The alert has the same threshold.</summary>
    public static bool IsNear(Quota quota) => quota.UsedBytes >= 0.8 * quota.BytesMax;

    public static string Describe(Quota quota) =>
        $"the prefix '{Need.TextOf(quota.Prefix)}' holds {TextOf(quota.UsedBytes)}, and its storage quota is "
        + TextOf(quota.BytesMax);

    private static string TextOf(ulong bytes) => bytes switch
    {
        < 1 << 10 => $"{bytes} bytes",
        < 1 << 20 => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0.#} KiB"),
        < 1 << 30 => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):0.#} MiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 30):0.##} GiB"),
    };
}
