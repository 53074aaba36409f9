// Owns the links to the other stores: which of them carry appends, and how long they take (Link law). Invariant: a
// store that sends no news of its link is never probed, and its link never counts as blocked.
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Links;

internal sealed class LinkWatch(StoreContext context, StoreContacts contacts)
{
    /// <summary>A link that was blocked stays unstable for so long, so that leaders do not return at once.</summary>
    private const int UnstableMs = StoreTimes.RecoveryMs;

    private static readonly byte[] Padding = new byte[Link.LargeProbeBytes];

    private readonly SortedDictionary<StoreId, Link> _links = [];

    // Written by the transport's threads.
    private readonly ConcurrentDictionary<StoreId, StrongBox<ulong>> _arrivals = new();

    private readonly List<ulong> _blockedFromHere = [];
    private readonly List<ulong> _silent = [];
    private readonly SortedSet<StoreId> _blocked = [];
    private readonly List<StoreId> _congested = [];

    /// <summary>The stores that are heard, while appends do not pass in at least one direction.</summary>
    public IReadOnlySet<StoreId> Blocked => _blocked;

    public IEnumerable<KeyValuePair<StoreId, Link>> Heard => _links.Where(one => contacts.IsAlive(one.Key));

    /// <summary>The longest round trip to a store that is heard. Any thread may read it.</summary>
    public int FarthestMs { get; private set; }

    /// <summary>Any thread may call it.</summary>
    public void OnAppendBytes(StoreId from) =>
        Interlocked.Increment(ref _arrivals.GetOrAdd(from, static _ => new StrongBox<ulong>()).Value);

    public bool IsCongested(StoreId to) => _congested.Count > 0 && _congested.Contains(to);

    public bool IsTooLate(StoreId to) => FindHeard(to)?.IsTooLate == true;

    /// <summary>The bytes per second that reach the store; null = it sends no news of its link.</summary>
    public double? RateTo(StoreId to) => _links.GetValueOrDefault(to)?.Sent.PerSecond;

    /// <summary>Sends on the append lane.</summary>
    public bool TrySend(StoreId to, StoreEnvelope envelope, Instant now)
    {
        envelope.AppendSentAt = Link.Microseconds(now);
        _links.GetValueOrDefault(to)?.OnAppendSent(now);
        return context.Transport.TrySend(to, Lane.Append, envelope);
    }

    public void OnEnvelope(StoreId from, StoreEnvelope envelope, int bytes, Instant now)
    {
        Link? link = _links.GetValueOrDefault(from);
        link?.OnEnvelope(envelope, bytes);
        if (envelope.Heartbeat is not { Link: not null } heartbeat)
        {
            return;
        }

        if (link is null || link.Incarnation != heartbeat.Incarnation)
        {
            _links[from] = link = new Link(heartbeat.Incarnation, now);
        }

        link.OnNews(heartbeat.Link, now);
    }

    public LinkNews NewsFor(StoreId to, Instant now)
    {
        var news = new LinkNews
        {
            SentAt = Link.Microseconds(now),
            AppendArrivals = _arrivals.TryGetValue(to, out StrongBox<ulong>? box) ? Volatile.Read(ref box.Value) : 0,
            Blocked = { _blockedFromHere },
            Silent = { _silent },
            NarrowBacklog = IsCongested(to) ? NarrowBacklog(to) : 0,
        };
        _links.GetValueOrDefault(to)?.Describe(news, now);
        return news;
    }

    public void Tick(Instant now)
    {
        _silent.Clear();
        _congested.Clear();
        _blockedFromHere.Clear();
        long farthest = 0;
        foreach ((StoreId store, StoreContact contact) in contacts.All)
        {
            if (contact.Silent)
            {
                _silent.Add(store.Value);
            }

            if (contact.Silent || !_links.TryGetValue(store, out Link? link))
            {
                _blocked.Remove(store);
                continue;
            }

            farthest = Math.Max(farthest, link.Delay.WithoutOwnQueue);
            Probe(store, link, now);
            NoteBlocked(store, link);
            if (_blocked.Contains(store))
            {
                contact.FlapsUntil = Instant.Later(contact.FlapsUntil, now.PlusMs(UnstableMs));
            }
            else if (link.IsCongested)
            {
                _congested.Add(store);
            }
        }

        FarthestMs = (int)(farthest / 1_000);
    }

    /// <summary>Whether appends from this store's or another store's voter would reach a quorum.</summary>
    public bool ReachesQuorum(StoreId leader, RegionDescriptor region) =>
        region.HasQuorum(voter => !Misses(leader, voter.Store) && !Misses(voter.Store, leader));

    /// <summary>The round trip to the farthest voter of the nearest quorum, in microseconds; 0 = not known.</summary>
    public long QuorumTime(RegionDescriptor region, Func<Link, long> roundTripOf)
    {
        long? TimeTo(PeerDescriptor peer) =>
            peer.Store == context.Id ? 0
            : FindHeard(peer.Store) is { } link && roundTripOf(link) is > 0 and long time ? time
            : null;

        return region.Peers.Select(TimeTo).OfType<long>().Order()
            .FirstOrDefault(time => region.HasQuorum(peer => TimeTo(peer) <= time));
    }

    public void AddTo(UnsafeSurveyResponse survey)
    {
        survey.BlockedStores.Add(_blocked.Select(static store => store.Value));
        foreach ((StoreId store, Link link) in Heard.Where(one => IsCongested(one.Key) && one.Value.IsCongested))
        {
            survey.BacklogMs[store.Value] = (ulong)link.BacklogMs;
        }

        foreach ((StoreId store, long microseconds) in RoundTrips())
        {
            survey.RoundTripUs[store.Value] = (ulong)microseconds;
        }
    }

    public (StoreId Store, long Microseconds)[] RoundTrips() =>
        [.. Heard.Select(static one => (one.Key, one.Value.Delay.RoundTrip)).Where(static one => one.RoundTrip > 0)];

    private Link? FindHeard(StoreId store) => contacts.IsAlive(store) ? _links.GetValueOrDefault(store) : null;

    private long NarrowBacklog(StoreId to) =>
        FindHeard(to) is { } link && Heard.Any(other => link.IsNarrowerThan(other.Value)) ? link.BacklogMs * 1_000 : 0;

    private bool Misses(StoreId from, StoreId to) => from == context.Id
        ? _blockedFromHere.Contains(to.Value) || _silent.Contains(to.Value)
        : FindHeard(from)?.News is { } news && (news.Blocked.Contains(to.Value) || news.Silent.Contains(to.Value));

    private void Probe(StoreId store, Link link, Instant now)
    {
        if (context.Transport.UnsentAppendBytes(store) > 0)
        {
            link.ExpectArrival(now);
        }

        if (link.TakeProbe(now) is > 0 and int bytes)
        {
            ByteString probe = UnsafeByteOperations.UnsafeWrap(Padding.AsMemory(0, bytes));
            TrySend(store, new StoreEnvelope { Probe = probe }, now);
        }
    }

    private void NoteBlocked(StoreId store, Link link)
    {
        if (link.IsBlocked)
        {
            _blockedFromHere.Add(store.Value);
        }

        bool isBlocked = link.IsBlocked || link.News.Blocked.Contains(context.Id.Value);
        if (isBlocked && _blocked.Add(store))
        {
            StoreLog.LinkBlocked(context.Logger, store.Value);
        }
        else if (!isBlocked && _blocked.Remove(store))
        {
            StoreLog.LinkOpen(context.Logger, store.Value);
        }
    }
}
