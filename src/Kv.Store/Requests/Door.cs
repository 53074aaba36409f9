// Owns the way in (Queue law): each request is forwarded, waits for held keys, or goes to the admission of its kind.
// There, everything a client can get wrong is rejected with its cause, before it costs anything.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal sealed class Door : IRequestDoor
{
    private readonly StoreContext _context;
    private readonly RegionTable _table;
    private readonly RaftLoop _raft;
    private readonly ViewDoor _views;
    private readonly RouteDoor _routes;
    private readonly OwnSide _side;

    public Door(
        StoreContext context, RegionTable table, RaftLoop raft, ReadLoops reads, WriteDoor writes, ViewDoor views,
        WatchLoop watch, KnownStores stores, ProposalCredits credits, RegionClock regionClock, OwnSide side)
    {
        _context = context;
        _table = table;
        _raft = raft;
        _views = views;
        _side = side;
        _routes = new RouteDoor(context, table, stores, regionClock);
        Reads = new ReadDoor(context, table, raft, reads, stores, regionClock);
        Writes = writes;
        Watches = new WatchDoor(context, table, raft, watch, stores, credits);
        Queues = new Transactions.KeyQueues(context.Clock, regionClock, table, Admit, context.Advisory);
    }

    public ReadDoor Reads { get; }

    public WriteDoor Writes { get; }

    public WatchDoor Watches { get; }

    /// <summary>Where requests wait for held keys before they are admitted.</summary>
    public Transactions.KeyQueues Queues { get; }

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
        RegionError? error = CheckOutdated(request) ?? request.CommandCase switch
        {
            Request.CommandOneofCase.Get => Reads.Get(request, sink),
            Request.CommandOneofCase.Write => Writes.Write(request, sink),
            Request.CommandOneofCase.Scan => Reads.Scan(request, sink),
            Request.CommandOneofCase.Routes => _routes.Answer(request, sink),
            Request.CommandOneofCase.Step => Writes.Step(request, sink),
            Request.CommandOneofCase.MultiGet => Reads.MultiGet(request, sink),
            Request.CommandOneofCase.View => _views.Step(request, sink),
            Request.CommandOneofCase.ViewPage => _views.Page(request, sink),
            Request.CommandOneofCase.WriteMode => _views.SetWriteMode(request, sink),
            Request.CommandOneofCase.Changes => Watches.Admit(request, sink),
            _ => Errors.Invalid("command", "the request names no command that this store knows"),
        };
        if (error is not null)
        {
            sink.OnResponse(new Response { Id = request.Id, Error = error });
        }
    }

    /// <summary>
    /// Once the other side is chosen, this one is read only by callers who ask for it (Side law). Nobody may watch it:
    /// a standby or an archive would take its silence for being current.
    /// </summary>
    private RegionError? CheckOutdated(Request request) =>
        _side.WhyOutdated is { } why && (request.Changes is not null || (!request.AnySite && BeginsRead(request)))
            ? WriteModes.Rejection(why, isPrimary: false)
            : null;

    private static bool BeginsRead(Request request) => request is { Get: not null } or { MultiGet: not null }
        or { Scan: not null } or { View.Kind: ViewStepKind.Open };

    private bool TryForward(Request request, IResponseSink sink, StoreId leader) =>
        leader != _context.Id && _table.Find(new RegionId(request.RegionId)) is { } region
        && region.Leader.Store == leader
        && _raft.TryPostForward(request, sink, region);
}
