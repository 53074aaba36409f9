using Kv.Base;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <summary>
/// A client's write between door and answer. It holds credits of its region and store from the door on, and gives them
/// back with its one answer (Queue law).
/// </summary>
internal sealed class PendingWrite(
    ulong requestId, IResponseSink sink, RegionHandle region, ulong version, ArraySegment<byte> command,
    Instant deadline, ProposalCredits credits) : IAwaitedResponse
{
    private readonly Tenant _tenant = sink.Memory?.Tenant ?? credits.Shares.Store;
    private int _answered;

    // Added to by the raft loop, before the apply loop gets the write.
    private List<PendingWrite>? _retries;

    // Of the apply loop, which must not touch the sink: the write may expire at any time.
    private long _valueBytes;
    private long _unforeseenBytes;

    /// <summary>The credits that it holds.</summary>
    public long Cost { get; init; }

    /// <summary>The stored values for which its response has memory.</summary>
    public long ReservedValueBytes { get; init; }

    /// <summary>Flow control does not delay it: it is a renewal, an order, or the store's own write.</summary>
    public bool IsUrgent { get; init; } = true;

    /// <summary>For its response.</summary>
    public bool AllowsStaging { get; init; }

    /// <summary>Its client has sent no identity, and so cannot correct the stamp that the store chose.</summary>
    public bool LacksIdentity { get; init; }

    /// <summary>The response if the command, an <see cref="OutcomeLookup"/>, finds nothing; null = none.</summary>
    public RegionError? Rejection { get; init; }

    /// <summary>
    /// Asked before the proposal. Another attempt may have been rejected while this one waited, and its caller has
    /// learned that the write has changed nothing. Null = there is no other attempt.
    /// </summary>
    public Func<bool>? IsOutOfSpace { get; init; }

    public Tenant Tenant => _tenant;

    /// <inheritdoc cref="Request.RoutedFor"/>
    public string RoutedFor { get; } = sink.Memory?.RoutedFor ?? "";

    public Writer Writer => new(_tenant, RoutedFor);

    public RegionHandle Region => region;

    /// <summary>RegionEpoch.Version the caller was routed by.</summary>
    public ulong Version => version;

    /// <summary>The encoded command, as it goes into the entry.</summary>
    public ArraySegment<byte> Command => command;

    /// <summary>
    /// When the caller stops waiting. Before it is proposed an expired write is dropped; after, it is in doubt.
    /// </summary>
    public Instant Deadline => deadline;

    /// <summary>Propose only while this store leads the region in this term; zero = in any.</summary>
    public Term RequiredTerm { get; set; }

    /// <summary>What the leader has to check before it proposes the write; null = nothing.</summary>
    public Transactions.RangeCheck? Ranges { get; init; }

    /// <summary>
    /// What is asked of the region as a whole, which gets an entry of its own; null = a write of keys.
    /// </summary>
    public RegionCommand? Order { get; init; }

    /// <summary>Null = it opens no view.</summary>
    public ViewStep? ViewStep { get; init; }

    /// <inheritdoc cref="RequestTimes.TraceParent"/>
    public string? TraceParent { get; } = sink.Times?.TraceParent;

    /// <summary>Null until it is proposed.</summary>
    public EntryTimes? Entry { get; set; }

    public bool IsAnswered => Volatile.Read(ref _answered) != 0;

    /// <summary>A copy of this write gets the same response, and needs no entry. False = it is no copy.</summary>
    public bool TryAddRetry(PendingWrite retry)
    {
        if (IsAnswered || retry.Version != version || !retry.Command.AsSpan().SequenceEqual(command))
        {
            return false;
        }

        (_retries ??= []).Add(retry);
        return true;
    }

    /// <summary>Values have grown since admission only by writes in flight, which bounds what is taken here.</summary>
    public bool TryReserveValue(int bytes, bool isReplaced)
    {
        if (IsAnswered)
        {
            return false;
        }

        FairPool memory = credits.Shares.Memory;
        long missing = _valueBytes + bytes - ReservedValueBytes - _unforeseenBytes;
        if (missing > 0)
        {
            if (isReplaced)
            {
                memory.Take(_tenant, missing);
            }
            else if (!memory.TryTake(_tenant, missing, FairShare.PriorityOf(missing, isUrgent: false)))
            {
                return false;
            }

            _unforeseenBytes += missing;
        }

        _valueBytes += bytes;
        return true;
    }

    /// <summary>The apply loop is done with it.</summary>
    public void ReleaseValues()
    {
        if (_unforeseenBytes > 0)
        {
            credits.Shares.Memory.Return(_tenant, _unforeseenBytes);
            _unforeseenBytes = 0;
        }
    }

    /// <summary>
    /// Answers that it was decided; <paramref name="told"/> is the answer of a write with more to tell than its
    /// revision.
    /// </summary>
    public void Succeed(ulong revision, ulong regionTime, WriteResult? told) => Answer(new Response
    {
        RegionTime = regionTime,
        Write = told ?? new WriteResult { Revision = revision },
        AllowsStaging = AllowsStaging,
    });

    /// <summary>Answers that a view of the region is open.</summary>
    public void Succeed(ViewStepResult opened) =>
        Answer(new Response { RegionTime = opened.RegionTime, View = opened });

    public void Succeed(WriteModeResult set) => Answer(new Response { WriteMode = set });

    public void Fail(RegionError error) => Answer(new Response { RegionTime = region.RegionTime, Error = error });

    private void Answer(Response response)
    {
        if (Interlocked.Exchange(ref _answered, 1) != 0)
        {
            return;
        }

        for (int i = 0; i < _retries?.Count; i++)
        {
            _retries[i].Answer(response.Clone());
        }

        if (Rejection is not null && response.Write is { } found && OutcomeLookup.FoundNothing(found))
        {
            response.Error = Rejection;
        }

        response.Id = requestId;
        credits.Return(region, _tenant, Cost);
        sink.Times?.Entry = Entry;
        sink.OnResponse(response);
    }
}
