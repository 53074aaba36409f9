// Owns what the raft loop hands to the apply loop, and what it is told in return.
using Kv.Base;
using Kv.Protocol;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

/// <summary>The writes that wait for one entry, in the order of its commands.</summary>
internal sealed record ProposalBatch(LogIndex Index, Term Term, PendingWrite[] Writes, Instant Proposed)
    : EntryTimes(Proposed);

/// <summary>One hand-over from the raft loop to the apply loop.</summary>
internal abstract record ApplyWork
{
    /// <summary>The one region whose data it touches; null = it has to run while no other loop does.</summary>
    public virtual RegionId? SoleRegion() => null;
}

/// <summary>Committed entries, and the writes of this store that wait for them.</summary>
internal sealed record CommittedEntries(
    RegionApplier Applier, IReadOnlyList<Entry> Entries, IReadOnlyList<ProposalBatch> Proposals) : ApplyWork
{
    public long Bytes { get; } = Entry.BytesOf(Entries);

    /// <summary>All that the region has applied before the first entry is durable (Cut law).</summary>
    public bool FollowsFlush { get; init; }

    public override RegionId? SoleRegion() => FindChange(from: 0) < 0 ? Applier.Handle.Id : null;

    /// <summary>The place of the first entry that may change the region; -1 = there is none.</summary>
    public int FindChange(int from)
    {
        for (int i = from; i < Entries.Count; i++)
        {
            if (EntryCheck.ChangesRegion(Entries[i]))
            {
                return i;
            }
        }

        return -1;
    }

    /// <summary>From <paramref name="start"/> to before <paramref name="end"/>, with their writes.</summary>
    public CommittedEntries Slice(int start, int end)
    {
        Entry[] entries = [.. Entries.Take(start..end)];
        (LogIndex first, LogIndex last) = (entries[0].Index, entries[^1].Index);
        return new CommittedEntries(
            Applier, entries, [.. Proposals.Where(one => one.Index >= first && one.Index <= last)]);
    }
}

/// <summary>Is answered when all earlier work is in the engine: it shows that the loops turn (Progress law).</summary>
/// <param name="Number">Is reported to the raft loop.</param>
/// <param name="Then">Is called instead, inside the apply loop that passes it last.</param>
internal sealed record ApplyPing(ulong Number, Action? Then = null) : ApplyWork
{
    private int _loopsLeft = 1;

    /// <summary>Before it is posted to several loops.</summary>
    public void WaitFor(int loopCount) => _loopsLeft = loopCount;

    /// <summary>True = the calling loop is the last.</summary>
    public bool Pass() => Interlocked.Decrement(ref _loopsLeft) == 0;
}

/// <summary>The region went to sleep: its outcomes are dropped from memory.</summary>
internal sealed record UnloadOutcomes(RegionApplier Applier) : ApplyWork
{
    public override RegionId? SoleRegion() => Applier.Handle.Id;
}

/// <summary>
/// The group has removed this store's peer long ago, or was merged away: the peer is taken away.
/// </summary>
/// <param name="Applier">The peer's.</param>
/// <param name="Life">What stays of it.</param>
/// <param name="Gone">The epoch that shows it gone.</param>
internal sealed record DestroyPeer(RegionApplier Applier, PeerLife Life, Epoch Gone) : ApplyWork;

/// <summary>
/// A snapshot takes the peer's place: nothing more is applied. <paramref name="Then"/> is called inside the apply loop
/// when all before it is in the engine.
/// </summary>
internal sealed record RetirePeer(RegionApplier Applier, Action Then) : ApplyWork;

/// <summary>The peer goes on as the region's only voter; see <see cref="RegionApplier.Recover"/>.</summary>
/// <param name="Applier">The peer's.</param>
/// <param name="Start">Where the part of its range begins that the region keeps.</param>
/// <param name="End">Where that part ends.</param>
/// <param name="Told">Gets null, or why it could not be done.</param>
internal sealed record RecoverPeer(RegionApplier Applier, byte[] Start, byte[] End, Action<string?> Told) : ApplyWork;

/// <summary>The peer must not be trusted any more: that is written down, with the reason for people (Damage
/// law).</summary>
internal sealed record DistrustPeer(RegionApplier Applier, string Reason) : ApplyWork;

/// <summary>
/// A table of the engine is damaged; see <c>ApplyLoop.GiveUp</c>. <paramref name="Told"/> gets null, or why it stays.
/// </summary>
internal sealed record GiveUpTable(Engine.TableDamage Table, Action<string?> Told) : ApplyWork;

/// <summary>What the apply loop tells the raft loop. A change is told by itself, before what follows it.</summary>
internal readonly record struct ApplyDone(RegionApplier? Applier, LogIndex Index, Term Term, ulong PingNumber,
    string? StoppedBy, RegionChange? Change = null);
