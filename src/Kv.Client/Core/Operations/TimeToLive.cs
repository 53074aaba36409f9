using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>How long a value lives, as stores are told.</summary>
internal static class TimeToLive
{
    /// <summary>Gives a put what its options say. A part of a millisecond counts as a whole one.</summary>
    public static void Set(Mutation put, PutOptions options)
    {
        put.TtlMs = options.TimeToLive is { } time ? ToMs(time) : 0;
        put.Kind = options.KeepTimeToLive ? MutationKind.PutKeepingTtl
            : put.TtlMs > 0 ? MutationKind.PutExpiring
            : MutationKind.Put;
    }

    public static ulong ToMs(TimeSpan time) => time > TimeSpan.Zero
        ? (ulong)Math.Ceiling(time.TotalMilliseconds)
        : throw new KvInvalidRequestException("TimeToLive", $"TimeToLive: {time}, must be above zero");
}
