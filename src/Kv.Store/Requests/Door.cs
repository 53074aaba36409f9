// Owns the way in (Queue law): everything a client can get wrong is refused here, by name, before it costs anything;
// what is let in holds credits until it is answered. Gets under lease are answered on the caller's thread (Read law),
// unless they need the disk.
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal sealed partial class Door : IRequestDoor
{
    private readonly StoreContext _context;
    private readonly StoreOptions _options;
    private readonly IEngine _engine;
    private readonly ISharedLog _log;
    private readonly TimeProvider _clock;
    private readonly RegionTable _table;
    private readonly RaftLoop _raft;
    private readonly ReadLoops _reads;
    private readonly ViewDoor _views;
    private readonly RouteDoor _routes;
    private readonly KnownStores _stores;
    private readonly ProposalCredits _credits;
    private readonly RegionClock _regionClock;
    private readonly SessionId _ownSession;
    private long _ownSequence;
    private long _leaseReads;
    private long _indexReads;
    private long _diskReads;
    private long _existsReads;
    private long _multiGets;

    public Door(
        StoreContext context, RegionTable table, RaftLoop raft, ReadLoops reads, ViewDoor views, WatchLoop watch,
        KnownStores stores, ProposalCredits credits, RegionClock regionClock)
    {
        _context = context;
        _options = context.Options;
        _engine = context.Engine;
        _log = context.Log;
        _clock = context.Clock;
        _table = table;
        _raft = raft;
        _reads = reads;
        _views = views;
        Watches = new WatchDoor(context, table, raft, watch, stores, credits);
        _routes = new RouteDoor(context, table, stores, regionClock);
        _stores = stores;
        _credits = credits;
        _regionClock = regionClock;
        Queues = new Transactions.KeyQueues(_clock, regionClock, table, Admit);

        // Callers that bring no identity get one of this store's life: their write is sent once, by this store, and
        // never again. No caller can guess it (Access law).
        var secret = new DeterministicRandom(context.Seed ^ 0x5345_5353_494F_4E53);
        _ownSession = new SessionId(
            secret.NextUInt64() ^ (context.Self.Id << 32), secret.NextUInt64() ^ context.Self.Incarnation);
    }

    public WatchDoor Watches { get; }

    /// <summary>Where requests wait for held keys before they are admitted.</summary>
    public Transactions.KeyQueues Queues { get; }

    /// <summary>Reads answered under lease on the receiving thread.</summary>
    public long LeaseReads => Volatile.Read(ref _leaseReads);

    /// <summary>Reads sent to a ReadIndex round.</summary>
    public long IndexReads => Volatile.Read(ref _indexReads);

    /// <summary>Gets under lease that were not in memory and went to the read loops.</summary>
    public long DiskReads => Volatile.Read(ref _diskReads);

    /// <summary>Gets that asked whether a key exists.</summary>
    public long ExistsReads => Volatile.Read(ref _existsReads);

    /// <summary>Multi-gets, each of many keys.</summary>
    public long MultiGets => Volatile.Read(ref _multiGets);

    public void Submit(Request request, IResponseSink sink)
    {
        if (request.Unreachable is not { } leader || !TryForward(request, sink, new StoreId(leader.StoreId)))
        {
            SubmitHere(request, sink);
        }
    }

    /// <summary>As <see cref="Submit"/>, but never forwards.</summary>
    public void SubmitHere(Request request, IResponseSink sink) => Queues.Submit(request, sink);

    private void Admit(Request request, IResponseSink sink)
    {
        RegionError? error = request.CommandCase switch
        {
            Request.CommandOneofCase.Get => Get(request, sink),
            Request.CommandOneofCase.Write => Write(request, sink),
            Request.CommandOneofCase.Scan => Scan(request, sink),
            Request.CommandOneofCase.Routes => _routes.Answer(request, sink),
            Request.CommandOneofCase.Step => Step(request, sink),
            Request.CommandOneofCase.MultiGet => MultiGet(request, sink),
            Request.CommandOneofCase.View => _views.Step(request, sink),
            Request.CommandOneofCase.ViewPage => _views.Page(request, sink),
            Request.CommandOneofCase.Changes => Watches.Admit(request, sink),
            _ => Errors.Invalid("command", "the request names no command that this store knows"),
        };
        if (error is not null)
        {
            sink.OnResponse(new Response { Id = request.Id, Error = error });
        }
    }

    /// <summary>
    /// A write of placement into the system region, only while this store leads it in <paramref name="term"/>; keys
    /// without the prefix byte.
    /// </summary>
    public void SubmitSystem(IReadOnlyList<Mutation> mutations, Term term, IResponseSink sink)
    {
        RegionHandle? region = _table.Find(RegionId.System);
        if (region is null)
        {
            sink.OnResponse(new Response { Error = Errors.RegionNotFound(RegionId.System.Value) });
            return;
        }

        var keys = new List<byte[]>(mutations.Count);
        foreach (Mutation mutation in mutations)
        {
            keys.Add(KeySpace.SystemKey(mutation.Key.Span));
        }

        RegionError? error = CheckAdmission(region) ?? Propose(
            region,
            region.Descriptor.Epoch.Version,
            EntryCodec.EncodeWrite(OwnIdentity(region), keys, mutations),
            new Request(),
            sink,
            term);
        if (error is not null)
        {
            sink.OnResponse(new Response { Error = error });
        }
    }

    /// <summary>A linearizable read of the whole system region.</summary>
    public void LoadSystem(Action<IReadOnlyList<KeyValuePair<byte[], byte[]>>?> done)
    {
        RegionHandle? region = _table.Find(RegionId.System);
        var read = region is null
            ? null
            : new ReadRequest
            {
                RequestId = 0,
                Sink = NoSink.Instance,
                Region = region,
                Version = 0,
                Deadline = Instant.Now(_clock).PlusMs(_options.RequestTimeoutMs),
                AnyPeer = false,
                SystemLoad = done,
            };
        if (read is null || !_raft.TryPostRead(read))
        {
            done(null);
        }
    }

    /// <inheritdoc cref="Errors.LedElsewhere"/>
    private RegionError? LedElsewhere(RegionHandle region) => Errors.LedElsewhere(region, _stores);

    private bool TryForward(Request request, IResponseSink sink, StoreId leader) =>
        leader != _context.Id && _table.Find(new RegionId(request.RegionId)) is { } region
        && region.Leader.Store == leader
        && _raft.TryPostForward(now => _raft.Parts.Forwarding.Take(request, sink, region, now));

    /// <summary>The region that holds the key, and the version of it that was looked at.</summary>
    private RegionError? Locate(
        ulong regionId, ulong version, ReadOnlySpan<byte> key, out RegionHandle? region, out ulong found)
    {
        found = 0;
        region = regionId == 0 ? _table.FindByKey(key) : _table.Find(new RegionId(regionId));
        if (region is null || region.Descriptor.IsSystem)
        {
            return NotHere(regionId, version, key);
        }

        RegionDescriptor descriptor = region.Descriptor;
        found = descriptor.Epoch.Version;
        if (version != 0 && found != version)
        {
            return Errors.EpochNotMatch(region);
        }

        if (!descriptor.Contains(key))
        {
            return Errors.KeyNotInRegion(region, key);
        }

        return null;
    }

    /// <summary>A region that a newer one has taken over is as good as named: the caller is told of that one.</summary>
    private RegionError NotHere(ulong regionId, ulong version, ReadOnlySpan<byte> key) =>
        regionId != 0 && _table.FindByKey(key) is { Descriptor.IsSystem: false } now
        && now.Descriptor.Epoch.Version > version
            ? Errors.RegionEnded(regionId, now)
            : Errors.RegionNotFound(regionId);

    private RegionError? CheckKey(ReadOnlySpan<byte> key) => MutationChecks.KnownKey(key, _options.Limits);

    private Instant DeadlineOf(uint timeoutMs) => Instant.Now(_clock).PlusMs(_options.TimeOf(timeoutMs));

    private sealed class NoSink : IResponseSink
    {
        public static readonly NoSink Instance = new();

        public void OnResponse(Response response)
        {
        }
    }
}
