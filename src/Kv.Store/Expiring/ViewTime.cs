using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Meta;
using Kv.Store.Transactions;

namespace Kv.Store.Expiring;

/// <summary>What a value that ends is to a reader.</summary>
internal enum Ending : byte
{
    /// <summary>It can be read.</summary>
    Alive = 0,

    /// <summary>It is as if it were not there.</summary>
    Dead = 1,

    /// <summary>Its time is over by the clock, and the region's time has not come that far.</summary>
    Due = 2,
}

/// <summary>
/// Judges keys with a TTL by the region time and the intents of the view they were read from (Expiry law). The time is
/// read when the first of them is met.
/// </summary>
internal sealed class ViewTime(IEngineReader view, ReadRequest read, RegionClock clock)
{
    private AppliedState? _state;

    private AppliedState State =>
        _state ??= view.Get(ColumnFamily.Meta, MetaKeys.Applied(read.Region.Id)) is { } row
            ? AppliedState.Read(row)
            : default;

    /// <summary>
    /// Time stands still for a held key. Its intent has to come from the same view as the time: the published intents
    /// may be older than that.
    /// </summary>
    public static bool HasExpired(IEngineReader view, in AppliedState state, ReadOnlySpan<byte> key, ulong expiry)
    {
        if (expiry == 0 || expiry > state.RegionTime)
        {
            return false;
        }

        ReadOnlySpan<byte> marks = state.MarkedKeys > 0 ? AuxRecord.ReadMarks(view.Get(ColumnFamily.Aux, key)) : [];
        Hold? intent = marks.IsEmpty ? null : KeyMarks.Decode(marks).Blocking;
        return intent is null || expiry <= intent.RegionTime;
    }

    /// <summary>
    /// Finishes the result of a get without a view, if its value is alive by every time that a reader can have seen.
    /// False = it needs a view, as does a key with a lease, whose end is in another row.
    /// </summary>
    public static bool TryJudgeAlive(GetResult result, RegionHandle region, RegionClock clock)
    {
        ulong expiry = result.TtlMs;
        if (expiry == 0)
        {
            return true;
        }

        ulong now = Math.Max(region.ApplyingTime, clock.Now(region));
        if (expiry <= now || (expiry & StoredValue.Lease) != 0)
        {
            return false;
        }

        result.TtlMs = LeftMs(expiry, now);
        return true;
    }

    /// <param name="key">Internal.</param>
    /// <param name="expiry">Region time at which it ends, or a lease; above 0.</param>
    /// <param name="leftMs">How long it has left, at least 1, while it is alive; of a lease all of it.</param>
    public Ending Judge(ReadOnlySpan<byte> key, ulong expiry, out ulong leftMs)
    {
        leftMs = expiry & ~StoredValue.Lease;
        if (leftMs != expiry)
        {
            return Ending.Alive;
        }

        leftMs = 0;
        AppliedState state = State;
        if (HasExpired(view, state, key, expiry))
        {
            return Ending.Dead;
        }

        ulong now = Math.Max(state.RegionTime, clock.Now(read.Region));
        if (expiry <= now && !read.HasMovedTime)
        {
            return Ending.Due;
        }

        leftMs = LeftMs(expiry, now);
        return Ending.Alive;
    }

    /// <summary>
    /// Turns what a reader was filled with, whose time to live is still the end itself, into an answer.
    /// </summary>
    public Ending Judge(ReadOnlySpan<byte> key, GetResult result)
    {
        if (result.TtlMs == 0)
        {
            return Ending.Alive;
        }

        Ending ending = Judge(key, result.TtlMs, out ulong leftMs);
        result.TtlMs = leftMs;
        if (ending == Ending.Dead)
        {
            result.Found = false;
            result.Value = Google.Protobuf.ByteString.Empty;
            result.Revision = 0;
        }

        return ending;
    }

    private static ulong LeftMs(ulong expiry, ulong now) => Math.Max(1, (expiry - Math.Min(expiry, now)) / 1_000);
}
