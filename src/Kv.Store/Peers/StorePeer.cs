// Owns what the raft loop keeps about one peer beside the core, in parts that only their own methods change. Touched
// only inside the raft loop.
using Kv.Base;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Peers;

/// <param name="handle">What other loops see of the region.</param>
/// <param name="core">Its part in consensus.</param>
/// <param name="applier">What applies its log.</param>
/// <param name="merge">The region's part in a merge, as meta has it.</param>
/// <param name="cut">Its log begins behind this.</param>
internal sealed class StorePeer(
    RegionHandle handle, RaftPeer core, RegionApplier applier, MergeState? merge, LogIndex cut)
{
    public const int PrefetchedBytesBefore = 1_984;
    public const int PrefetchedBytesAfter = 512;

    public RegionHandle Handle { get; } = handle;

    public RaftPeer Core { get; } = core;

    public RegionApplier Applier { get; } = applier;

    public ProposalQueue Writes { get; } = new();

    public ReadRounds Rounds { get; } = new();

    public ApplyDelay Delay { get; } = new();

    public WritePause Pause { get; } = new();

    public SleepState Rest { get; } = new();

    public LogCut Cut { get; } = new(cut);

    public MergeProgress Merging { get; } = new(merge);

    public MembershipNotes Membership { get; } = new();

    public ReportNote Reported { get; } = new();

    public CatchUpState CatchUp { get; } = new();

    /// <summary>A transfer away from a far store, whose failure makes the leader resign (Link law).</summary>
    public (Term Term, PeerId Target)? Departure { get; set; }

    /// <summary>The log knows nothing of the region yet: this peer has promised nothing to anyone.</summary>
    public bool IsNewborn { get; init; }

    /// <summary>
    /// Taken off this store, stopped or replaced: nothing that still comes back from the log or from apply concerns it.
    /// </summary>
    public bool IsBuried { get; private set; }

    /// <summary>It is being taken off this store; apply has yet to do it.</summary>
    public bool IsGoing { get; private set; }

    /// <summary>The newest entry proposed here that changes the region itself.</summary>
    public (LogIndex Index, Term Term) RangeChange { get; private set; }

    /// <summary>
    /// Split law: until such an entry is applied the leader serves no read under lease. What an earlier term proposed
    /// lies before the first entry of this one, which is waited for anyway, or is void.
    /// </summary>
    public bool IsRangeChanging => RangeChange.Term == Core.Term && Handle.Applied < RangeChange.Index;

    /// <summary>The region's part in a merge, as of the last step that this loop heard of.</summary>
    public MergeState? Merge => Merging.Step;

    /// <summary>Merge law: a neighbour is about to take the region over; it takes no write and no read.</summary>
    public bool IsPrepared => Merge is { Stage: MergeStage.Prepared };

    /// <summary>Whether a read may be begun here, by lease or round.</summary>
    public bool MayRead => !IsPrepared && Handle.Damage is null;

    public SleepPhase Sleep => Rest.Phase;

    /// <summary>Last time a client or an entry needed the region.</summary>
    public Instant LastActive { get; private set; }

    /// <summary>Term this peer was last seen leading in, to notice that leadership came or went.</summary>
    public Term LedTerm { get; private set; }

    /// <summary>A copy of what the handle says of the leader, which saves each visit a cache miss.</summary>
    public (PeerId Peer, Term Term) KnownLeader { get; private set; }

    /// <summary>The same for the handle's gate, while there is one.</summary>
    public (Term Term, ulong Version, Instant LeaseEnd) KnownGate { get; private set; }

    /// <summary>When the region's peers are to be compared next, if this one leads then.</summary>
    public Instant CompareDue { get; private set; }

    /// <summary>Place in the list of ticking peers; −1 = asleep.</summary>
    public int AwakePlace { get; private set; } = -1;

    // In the list of peers whose Ready is taken at the end of this turn.
    private bool _isTouched;

    private long _lastTick;

    /// <summary>Ticks of the store since the last call.</summary>
    public long TakeTicks(long tick)
    {
        long ticks = tick - _lastTick;
        _lastTick = tick;
        return ticks;
    }

    /// <summary>Where a peer of the region lies; none when this store cannot know.</summary>
    public StoreId StoreOf(PeerId id) =>
        Handle.Descriptor.PeerOf(id)?.Store ?? Membership.Newcomers.GetValueOrDefault(id);

    public void Bury() => IsBuried = true;

    /// <summary>False = it is going already.</summary>
    public bool TryGo()
    {
        bool begins = !IsGoing;
        IsGoing = true;
        return begins;
    }

    public void NoteRangeChange(LogIndex index, Term term) => RangeChange = (index, term);

    public void NoteActive(Instant now) => LastActive = now;

    public void PublishLeader(LeaderHint hint)
    {
        KnownLeader = (hint.Peer, hint.Term);
        Handle.Leader = hint;
    }

    public void PublishGate(Term term, ulong version, Instant leaseEnd)
    {
        KnownGate = (term, version, leaseEnd);
        Handle.Gate = new ReadGate(term, version, leaseEnd);
    }

    public void NoteLed(Term term) => LedTerm = term;

    public void CompareAt(Instant due) => CompareDue = due;

    public void MoveTo(int awakePlace) => AwakePlace = awakePlace;

    /// <summary>False = it is touched already, or gone.</summary>
    public bool TryTouch()
    {
        if (_isTouched || IsBuried)
        {
            return false;
        }

        _isTouched = true;
        return true;
    }

    public void Untouch() => _isTouched = false;

    /// <summary>Fetches what a visit reads: the core, which lies before this, its first parts and handle.</summary>
    public void Prefetch()
    {
        CacheLines.Prefetch(this, PrefetchedBytesBefore, PrefetchedBytesAfter);
        CacheLines.Prefetch(Handle, bytesBefore: 0, bytesAfter: 256);
    }
}
