using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>What stores tell about values, as callers get it.</summary>
internal static class Results
{
    /// <summary>The value with its revision, copied; null = absent, or too large to be told.</summary>
    public static ValueWithRevision? ToValue(MutationResult result) => result.Found && !result.ValueDropped
        ? new ValueWithRevision(result.Value.ToByteArray(), result.Revision)
        : null;

    /// <inheritdoc cref="ToValue(MutationResult)"/>
    public static ValueWithRevision? ToValue(GetResult result) => result.Found
        ? new ValueWithRevision(result.Value.ToByteArray(), result.Revision) { TimeToLive = ToTimeToLive(result.TtlMs) }
        : null;

    /// <summary>The conditions that did not hold, among the mutations that were sent.</summary>
    public static KvConflict[] ToConflicts(WriteResult failure, int sentCount, Func<int, ByteString> keyAt) =>
    [
        .. failure.Results.Where(result => result.Failed && result.Index < sentCount).Select(result => new KvConflict
        {
            Key = keyAt((int)result.Index).Memory,
            Current = ToValue(result),
            CurrentDropped = result.ValueDropped,
        }),
    ];

    /// <summary>0 = it does not end.</summary>
    public static TimeSpan? ToTimeToLive(ulong ttlMs) => ttlMs == 0 ? null : TimeSpan.FromMilliseconds(ttlMs);

    /// <summary>What the only mutation was told; it always is, unless that was forgotten.</summary>
    public static MutationResult Told(WriteOperation write, string key) =>
        write.Result is { ValueDropped: false } result
        ? result
        : throw new KvResultDroppedException(
            $"the write of key {key} was applied as revision {write.Revision}, but its result is lost: it was too "
            + "large to be remembered for the retry",
            new WriteReceipt(write.Revision, write.RegionId));
}
