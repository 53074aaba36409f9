using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;

namespace Kv.Placement.Cluster;

/// <summary>
/// What placement knows of one region. What stores report of it changes through <see cref="RegionMap"/> alone, which
/// counts it for each store; what placement remembers of its own decisions changes through the <c>Note…</c> methods.
/// </summary>
/// <param name="descriptor">As first reported.</param>
/// <param name="now">When that was.</param>
internal sealed class RegionEntry(RegionDescriptor descriptor, Instant now)
{
    // For a few peers an array takes less memory than any map.
    private (StoreId Store, ulong Index)[] _applied = [];
    private (StoreId Store, Instant Until)[] _ledBefore = [];
    private (StoreId Store, Instant Until)[] _avoided = [];

    public RegionDescriptor Descriptor { get; private set; } = descriptor;

    /// <summary>Leader in <see cref="Term"/>; none = not known in that term.</summary>
    public PeerId Leader { get; private set; }

    public ulong Term { get; private set; }

    /// <summary>The last term whose leader reported that it has stepped down: others may still follow it.</summary>
    public ulong ResignedIn { get; private set; }

    public ulong Bytes { get; private set; }

    public ulong Keys { get; private set; }

    public bool Asleep { get; private set; }

    /// <summary>Whether it was re-created, and waits for a restore.</summary>
    public bool IsLost { get; private set; }

    public ulong RequestsPerSecond { get; private set; }

    /// <summary>The writes among <see cref="RequestsPerSecond"/>.</summary>
    public ulong WritesPerSecond { get; private set; }

    public ulong Committed { get; private set; }

    public ulong Applied { get; private set; }

    /// <summary>Since when it has had its range, as far as this leadership has seen.</summary>
    public Instant RangeSince { get; private set; } = now;

    /// <summary>Since when it has had more requests than a region should; zero = it has not.</summary>
    public Instant BusySince { get; private set; }

    /// <summary>Until then its leader is not moved for load again.</summary>
    public Instant LoadSettlesUntil { get; private set; }

    /// <summary>Until then its peers are not moved for load again.</summary>
    public Instant PeersSettleUntil { get; private set; }

    /// <summary>The learner of a move that has failed, until its removal begins.</summary>
    public PeerId Abandoned { get; private set; }

    public StoreId LeaderStore => Descriptor.PeerOf(Leader)?.Store ?? default;

    /// <summary>Newest applied index that the store reported of its own peer; null = it has reported none.</summary>
    public ulong? AppliedOn(StoreId store)
    {
        foreach ((StoreId Store, ulong Index) told in _applied)
        {
            if (told.Store == store)
            {
                return told.Index;
            }
        }

        return null;
    }

    /// <summary>Stores that may lead, but that its leader was moved away from lately.</summary>
    public IReadOnlyList<StoreId> LedBefore(Instant at) => StillCounting(_ledBefore, at);

    /// <summary>Stores on which a new peer of it did not catch up in time lately.</summary>
    public IReadOnlyList<StoreId> Avoided(Instant at) => StillCounting(_avoided, at);

    /// <summary>
    /// By <see cref="RegionMap"/> alone. Forgets the applied index of stores that have no peer any more.
    /// </summary>
    public void SetDescriptor(RegionDescriptor descriptor, Instant at)
    {
        bool hasSameRange = Descriptor.Start.AsSpan().SequenceEqual(descriptor.Start)
            && Descriptor.End.AsSpan().SequenceEqual(descriptor.End);
        RangeSince = hasSameRange ? RangeSince : at;
        Descriptor = descriptor;
        _applied = Array.FindAll(_applied, told => descriptor.PeerOn(told.Store) is not null);
    }

    /// <summary>By <see cref="RegionMap"/> alone.</summary>
    public void SetLeader(PeerId leader) => Leader = leader;

    /// <summary>By <see cref="RegionMap"/> alone.</summary>
    public void SetTerm(ulong term) => Term = term;

    /// <summary>By <see cref="RegionMap"/> alone.</summary>
    public void SetResigned(ulong term) => ResignedIn = term;

    /// <summary>By <see cref="RegionMap"/> alone.</summary>
    public void SetLoad(ulong bytes, ulong requests, ulong writes) =>
        (Bytes, RequestsPerSecond, WritesPerSecond) = (bytes, requests, writes);

    /// <summary>By <see cref="RegionMap"/> alone. What the leader reports, except for the load.</summary>
    public void SetState(RegionReport report) =>
        (Keys, Asleep, Committed, Applied, IsLost) =
            (report.Keys, report.Asleep, report.Committed, report.Applied, report.IsLost);

    /// <summary>By <see cref="RegionMap"/> alone.</summary>
    public void SetApplied(StoreId store, ulong index)
    {
        for (int i = 0; i < _applied.Length; i++)
        {
            if (_applied[i].Store == store)
            {
                _applied[i].Index = index;
                return;
            }
        }

        _applied = [.. _applied, (store, index)];
    }

    /// <summary>By <see cref="RegionMap"/> alone.</summary>
    public void ForgetApplied(StoreId store) => _applied = Array.FindAll(_applied, told => told.Store != store);

    /// <summary>Whether it has more requests than a region should.</summary>
    public void NoteBusy(bool isBusy, Instant at) =>
        BusySince = !isBusy ? Instant.Zero : BusySince == Instant.Zero ? at : BusySince;

    /// <summary>Its leader was moved away from the store.</summary>
    public void NoteLedBefore(StoreId store, Instant at, Instant until) =>
        _ledBefore = [.. _ledBefore.Where(one => at < one.Until && one.Store != store), (store, until)];

    /// <summary>A new peer of it did not catch up on the store in time.</summary>
    public void NoteAvoided(StoreId store, Instant at, Instant until) =>
        _avoided = [.. _avoided.Where(one => at < one.Until), (store, until)];

    public void NoteAbandoned(PeerId learner) => Abandoned = learner;

    /// <summary>Its leader was moved for load.</summary>
    public void NoteLoadMoved(Instant until) => LoadSettlesUntil = until;

    /// <summary>One of its peers is moved for load.</summary>
    public void NotePeersMoved(Instant until) => PeersSettleUntil = until;

    private static StoreId[] StillCounting((StoreId Store, Instant Until)[] stores, Instant at) =>
        stores.Length == 0 ? [] : [.. stores.Where(one => at < one.Until).Select(static one => one.Store)];
}
