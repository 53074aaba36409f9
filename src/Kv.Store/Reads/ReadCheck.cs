// Owns the decision whether a read is valid (Read law). Every reader begins a check, takes its view of the engine, and
// ends the check. Its thread may pause anywhere in between.
using Kv.Base;
using Kv.Protocol;
using Kv.Store.Transactions;

namespace Kv.Store.Reads;

/// <summary>Whether a view may be shown, or why not.</summary>
internal enum ReadValidity : byte
{
    Valid = 0,

    /// <summary>No lease covers the view, so the read needs a ReadIndex round.</summary>
    NoLease = 1,

    /// <summary>The peer was removed or replaced.</summary>
    Gone = 2,

    /// <summary>The peer has discarded its corrupt data.</summary>
    Corrupt = 3,

    /// <summary>The region was split or merged.</summary>
    OtherRange = 4,

    /// <summary>The view may have only a part of a large batch (Memory law).</summary>
    PartialBatch = 5,

    /// <summary>The view may have one key of a transaction without another (Verdict law). Read again.</summary>
    OtherIntents = 6,

    /// <summary>Another site may have overwritten what the view has (Site law).</summary>
    NotPrimary = 7,
}

/// <summary>What a reader saw of its region before it took its view.</summary>
internal readonly struct ReadCheck
{
    private readonly RegionHandle _region;
    private readonly ulong _version;
    private readonly bool _isConfirmed;
    private readonly bool _isPrimaryOnly;
    private readonly int _copyCount;
    private readonly ReadGate? _gate;

    private ReadCheck(RegionHandle region, ulong version, bool isConfirmed, bool isPrimaryOnly)
    {
        _region = region;
        _isConfirmed = isConfirmed;
        _isPrimaryOnly = isPrimaryOnly;
        _copyCount = region.CopyCount;

        // The intents come last: those of earlier terms are published before the gate opens, and those of a merged
        // neighbour before the range grows.
        _gate = region.Gate;
        Range = region.Descriptor;
        Intents = region.Holds;
        _version = version == 0 ? Range.Epoch.Version : version;
    }

    /// <summary>The keys that a valid view speaks for.</summary>
    public RegionDescriptor Range { get; }

    /// <summary>A committed value that the view lacks has its intent here.</summary>
    public HoldSet? Intents { get; }

    /// <summary>What is known before the view is taken.</summary>
    public ReadValidity AtBegin
    {
        get
        {
            if (Range.Epoch.Version != _version)
            {
                return ReadValidity.OtherRange;
            }

            return _isConfirmed || _gate?.Version == _version ? ReadValidity.Valid : ReadValidity.NoLease;
        }
    }

    /// <summary>Call it before the view is taken.</summary>
    /// <param name="region">The region to read.</param>
    /// <param name="version">The version that the read was routed by; 0 = any.</param>
    /// <param name="isConfirmed">The read needs no lease: see <see cref="ReadRequest.Confirmed"/>.</param>
    /// <param name="isPrimaryOnly">See <see cref="ReadRequest.IsPrimaryOnly"/>.</param>
    public static ReadCheck Begin(
        RegionHandle region, ulong version, bool isConfirmed = false, bool isPrimaryOnly = false) =>
        new(region, version, isConfirmed, isPrimaryOnly);

    /// <summary>Whether a lease shows that this peer has all that was acknowledged before the call.</summary>
    public static bool HasLease(RegionHandle region, TimeProvider clock, ulong version = 0) =>
        Begin(region, version).IsUnderLease(clock);

    /// <summary>Whether a ReadIndex round shows that this peer has all that was acknowledged so long ago.</summary>
    public static bool IsFresh(RegionHandle region, TimeProvider clock, long staleMsMax) =>
        region.FreshAsOf is { } asOf && Instant.Now(clock).MsSince(asOf) < staleMsMax;

    /// <summary>Call it after the view is taken.</summary>
    public ReadValidity End(TimeProvider clock, bool readsSeveralKeys)
    {
        Invariant.Require(AtBegin == ReadValidity.Valid);
        if (!_isConfirmed && !IsUnderLease(clock))
        {
            return ReadValidity.NoLease;
        }

        if (_region.IsGone)
        {
            return ReadValidity.Gone;
        }

        if (_region.Damage is not null)
        {
            return ReadValidity.Corrupt;
        }

        if (_region.Descriptor.Epoch.Version != _version)
        {
            return ReadValidity.OtherRange;
        }

        if (_isPrimaryOnly && !WriteModes.IsPrimary(_region.WriteMode))
        {
            return ReadValidity.NotPrimary;
        }

        if (_region.WasCopiedSince(_copyCount))
        {
            return ReadValidity.PartialBatch;
        }

        return readsSeveralKeys && _region.Holds != Intents ? ReadValidity.OtherIntents : ReadValidity.Valid;
    }

    /// <summary>The gate is of one term and version before and after the view, and its lease still runs.</summary>
    private bool IsUnderLease(TimeProvider clock)
    {
        if (_gate is not { } before || _region.Gate is not { } after)
        {
            return false;
        }

        bool isSame = before.Term == after.Term && before.Version == _version && after.Version == _version;
        return isSame && Instant.Now(clock) < after.LeaseEnd;
    }
}
