// Owns the part of a region's peer that all threads of a store share. Each field names its one writer.
using Kv.Base;
using Kv.Protocol;
using Kv.Store.Expiring;

namespace Kv.Store.Regions;

/// <summary>Who leads a region, as far as this store knows. Immutable.</summary>
internal sealed record LeaderHint(PeerId Peer, StoreId Store, Term Term)
{
    public static readonly LeaderHint Unknown = new(default, default, Term.Zero);
}

internal sealed class RegionHandle(RegionDescriptor descriptor, PeerDescriptor self)
{
    // Written by the apply loop, after the change is in the engine and before the applied index says so.
    private volatile RegionDescriptor _descriptor = descriptor;

    private volatile bool _isGone;

    private volatile string? _damage;

    // Written by the raft loop.
    private volatile ReadGate? _gate;
    private volatile LeaderHint _leader = LeaderHint.Unknown;
    private LeaseStart? _leasesSince;
    private long _freshAsOf;
    private bool _wakesOnApply;
    private ulong _mergedInto;

    // Written by the apply loop.
    private long _regionTime;
    private long _stampTime;
    private long _applying;
    private long _applied;
    private long _appliedTerm;
    private int _copyCount;

    // Written by the apply loop; null = there were none since the peer was loaded.
    private volatile Transactions.HoldSet? _holds;

    // Replaced by whoever asks for the region's time, as a whole.
    private TimeMark? _ahead;

    // Only ever set, by read loops.
    private volatile bool _holdsExpiring;
    private volatile bool _isContended;

    // Set at admission, cleared by the thread that responds.
    private Transactions.UnqueuedSettle? _settling;

    // 1 = the durability loop will look at what is applied here. Set by whoever notes it, cleared by that loop.
    private int _isNoted;

    // Written by the durability pump.
    private long _estimatedBytes;
    private long _estimatedKeys;

    // Written by the door (up) and by whoever answers (down).
    private long _proposalBytes;

    public RegionId Id { get; } = descriptor.Id;

    public PeerId Self { get; } = self.Id;

    /// <summary>The store that this is.</summary>
    public StoreId Store { get; } = self.Store;

    /// <summary>The map it stands in; null until it is put there.</summary>
    public RegionTable? Table { get; set; }

    /// <summary>What is asked of this peer.</summary>
    public RegionLoad Load { get; } = new();

    /// <summary>Only the watch loop uses it.</summary>
    public RegionFeed? Feed { get; set; }

    /// <summary>The region time from which an entry deletes outcomes of idempotency keys; 0 = it has none.</summary>
    public ulong OutcomesDue
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The region time up to which it records changes for watchers. Written by the apply loop.</summary>
    public ulong KeptUntil
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Who applies the region's log here; touched inside the apply loop only.</summary>
    public Apply.RegionApplier? Applier { get; set; }

    /// <summary>
    /// The region that has taken this one over, as other stores say: its next snapshot may take this peer's place. None
    /// = nobody says so. Written by the raft loop.
    /// </summary>
    public RegionId MergedInto
    {
        get => new(Volatile.Read(ref _mergedInto));
        set => Volatile.Write(ref _mergedInto, value.Value);
    }

    /// <summary>
    /// This store's peer is gone or about to be replaced: nothing more is read here. Set by the apply loop before its
    /// data goes, so that a view taken later is not believed.
    /// </summary>
    public bool IsGone
    {
        get => _isGone;
        set
        {
            _isGone = value;
            Preemption.At("region.gone.set");
        }
    }

    /// <summary>
    /// What is damaged of the region's data here; null = nothing that is known. Such a peer only votes and keeps the
    /// log. Written by the apply loop before anything of the data goes, so that a view taken later is not believed
    /// (Read law), and before there is that loop.
    /// </summary>
    public string? Damage
    {
        get => _damage;
        set => _damage = value;
    }

    /// <summary>What transactions hold here: see there how it is read. Written by the apply loop.</summary>
    public Transactions.HoldSet? Holds
    {
        get => Preemption.After("region.holds", _holds);
        set
        {
            _holds = value;
            Preemption.At("region.holds.set");
        }
    }

    /// <summary>Whether requests wait for keys of the region. Written by the pump of the key queues.</summary>
    public bool IsContended
    {
        get => _isContended;
        set => _isContended = value;
    }

    public RegionDescriptor Descriptor
    {
        get => _descriptor;
        set => _descriptor = value;
    }

    /// <summary>
    /// What is applied here holds all that was acknowledged before this moment: then the newest ReadIndex round began
    /// that this peer has caught up with (Read law). Null = none yet. Written by the raft loop.
    /// </summary>
    public Instant? FreshAsOf
    {
        get => Volatile.Read(ref _freshAsOf) is not 0 and var nanoseconds ? new Instant(nanoseconds) : null;
        set
        {
            Volatile.Write(ref _freshAsOf, value!.Value.Nanoseconds);
            Preemption.At("region.fresh.set");
        }
    }

    /// <summary>From when on leases count for the leader; null = it does not lead. Written by the raft loop.</summary>
    public LeaseStart? LeasesSince
    {
        get => Volatile.Read(ref _leasesSince);
        set => Volatile.Write(ref _leasesSince, value);
    }

    public ReadGate? Gate
    {
        get => Preemption.After("region.gate", _isGone || _damage is not null ? null : _gate);
        set
        {
            _gate = value;
            Preemption.At("region.gate.set");
        }
    }

    public LeaderHint Leader
    {
        get => _leader;
        set => _leader = value;
    }

    /// <summary>Newest region time applied here, in microseconds.</summary>
    public ulong RegionTime
    {
        get => (ulong)Volatile.Read(ref _regionTime);
        set
        {
            Volatile.Write(ref _regionTime, (long)value);
            Preemption.At("region.time.set");
        }
    }

    /// <summary>See <see cref="Meta.AppliedState.StampTime"/>.</summary>
    public ulong StampTime
    {
        get => (ulong)Volatile.Read(ref _stampTime);
        set => Volatile.Write(ref _stampTime, (long)value);
    }

    /// <summary>Written by the apply loop, before the applied index; null = the region has none.</summary>
    public Protocol.Raft.V1.SiteState? Site
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Null = none was set.</summary>
    public Protocol.V1.WriteMode? WriteMode => Site?.Mode;

    /// <summary>Whether the region was re-created empty, and has not been opened since.</summary>
    public bool IsLost => Site is { IsLost: true };

    /// <summary>Written by the apply loop, before the applied index.</summary>
    public ulong Revision { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The region time from which this peer has had its write mode. Written before the mode.</summary>
    public ulong WriteModeSince
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The last entry that apply has begun. No client has seen a later one here (Read law).</summary>
    public LogIndex Applying
    {
        get => new((ulong)Volatile.Read(ref _applying));
        set => Volatile.Write(ref _applying, (long)value.Value);
    }

    /// <summary>
    /// The region time of the newest batch, set by the apply loop before it writes that. No view has a later time than
    /// both this and <see cref="RegionTime"/> (Expiry law).
    /// </summary>
    public ulong ApplyingTime
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Applied and written to the engine (not necessarily synced there).</summary>
    public LogIndex Applied => new((ulong)Preemption.After("region.applied", Volatile.Read(ref _applied)));

    public Term AppliedTerm => new((ulong)Volatile.Read(ref _appliedTerm));

    /// <summary>Up to here what was applied is synced (Cut law); kept by the durability loop alone.</summary>
    public LogIndex Durable { get; set; }

    /// <summary>Rough bytes of the region's data in the engine.</summary>
    public ulong EstimatedBytes
    {
        get => (ulong)Volatile.Read(ref _estimatedBytes);
        set => Volatile.Write(ref _estimatedBytes, (long)value);
    }

    /// <summary>Only the survey loop uses it.</summary>
    public SizeNote SizeNote { get; set; }

    /// <summary>Written by the survey loop. Null = there are no quotas, or the region is not led here.</summary>
    public RegionQuotas? Quotas { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Rough number of the region's keys.</summary>
    public ulong EstimatedKeys
    {
        get => (ulong)Volatile.Read(ref _estimatedKeys);
        set => Volatile.Write(ref _estimatedKeys, (long)value);
    }

    /// <summary>
    /// Whether the raft loop wants to be woken when entries of this region were applied. Written by that loop.
    /// </summary>
    public bool WakesOnApply
    {
        get => Volatile.Read(ref _wakesOnApply);
        set => Volatile.Write(ref _wakesOnApply, value);
    }

    public long ProposalBytes => Volatile.Read(ref _proposalBytes);

    /// <summary>When the region's keys are due; null = it is not led here. Written by the sweeper.</summary>
    public ExpirySchedule? Expiries
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>When region time was last seen to be ahead of the store's clock; null = never.</summary>
    public TimeMark? Ahead => Volatile.Read(ref _ahead);

    /// <summary>Whether a scan has met a value that ends: the next one takes a view that has region time too.</summary>
    public bool HoldsExpiring
    {
        get => _holdsExpiring;
        set => _holdsExpiring = value;
    }

    public bool TryReplaceAhead(TimeMark? seen, TimeMark mark) =>
        ReferenceEquals(Interlocked.CompareExchange(ref _ahead, mark, seen), seen);

    public void SetApplied(LogIndex index, Term term)
    {
        Volatile.Write(ref _appliedTerm, (long)term.Value);
        Volatile.Write(ref _applied, (long)index.Value);
        Preemption.At("region.applied.set");
        NoteApplied();
    }

    /// <summary>
    /// From now on, what is applied is noted again. To be called before <see cref="Applied"/> is read.
    /// </summary>
    public void ClearNoted() => Interlocked.Exchange(ref _isNoted, 0);

    /// <summary>
    /// Odd while the engine has only a part of an applied batch (Memory law). A reader notes it before it takes its
    /// view, and passes it to <see cref="WasCopiedSince"/> afterwards.
    /// </summary>
    public int CopyCount => Preemption.After("region.copies", Volatile.Read(ref _copyCount));

    public bool WasCopiedSince(int copyCount) => int.IsOddInteger(copyCount) || CopyCount != copyCount;

    public void BeginCopy() => Invariant.Require(int.IsOddInteger(Interlocked.Increment(ref _copyCount)));

    public void EndCopy() => Invariant.Require(int.IsEvenInteger(Interlocked.Increment(ref _copyCount)));

    public long AddProposalBytes(long bytes) => Interlocked.Add(ref _proposalBytes, bytes);

    /// <summary>Has the durability loop look at what is applied here.</summary>
    public void NoteApplied()
    {
        if (Table is { } table && Interlocked.Exchange(ref _isNoted, 1) == 0)
        {
            table.NoteApplied(this);
        }
    }

    /// <summary>The newest Settle in flight that has passed the key queue by; null = there is none.</summary>
    public Transactions.UnqueuedSettle? Settling
    {
        get => Volatile.Read(ref _settling);
        set => Volatile.Write(ref _settling, value);
    }

    public void EndSettling(Transactions.UnqueuedSettle settle) =>
        Interlocked.CompareExchange(ref _settling, null, settle);
}
