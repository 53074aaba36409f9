// Owns one request to the leader of one region: which region it believed in, whether an attempt may have been executed,
// and the identity of a write. Invariant: once an attempt may have been executed it stays so, and the identity never
// changes again.
using System.Diagnostics;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

internal sealed class RegionCall(ClientPump pump, RegionOperation operation, int costBytes) : Call(costBytes)
{
    /// <summary>Requests of a client that has died leave the queues of keys after this time.</summary>
    private const int KeyWaitMsMax = 500;

    /// <summary>Stores let a request wait for a second, unless it says otherwise.</summary>
    private static readonly TimeSpan ShortAttempt = TimeSpan.FromMilliseconds(1_500);

    private WriteTicket? _ticket;
    private ulong _stamp;
    private bool _isDetached;

    /// <summary>What the operation's budget has reserved for the response.</summary>
    private uint _reservedBytes;

    public ClientPump Pump => pump;

    public RegionOperation Operation { get; } = operation;

    /// <summary>The region that the last attempt believed in; null = none yet.</summary>
    public CachedRegion? Region { get; set; }

    /// <summary>
    /// The store that did not answer the last attempt; null = it did. One that answers others may be cut off from the
    /// region's leader.
    /// </summary>
    public StoreLane? Silent { get; set; }

    /// <summary>First mutation of a write's slice, key of a multi-get's, or number of a deleted range.</summary>
    public int First { get; init; }

    /// <summary>
    /// What a commit routes it by. A late response routes a call of an earlier attempt, whose slice is gone.
    /// </summary>
    public ByteString Key { get; init; } = ByteString.Empty;

    /// <summary>Mutations or keys in the slice.</summary>
    public int MutationCount { get; set; }

    /// <summary>Whether it has an identity, so that it was sent or inherited from a call that was.</summary>
    public bool IsIdentified => _ticket is not null;

    /// <summary>
    /// Whether some attempt was sent and not definitely refused. From then on the outcome is in doubt until it is
    /// known.
    /// </summary>
    public bool MaybeExecuted { get; private set; }

    /// <summary>Whether an attempt has met a held key, so that later ones keep its place in the queue.</summary>
    public bool HasQueued { get; set; }

    public BatchPartOutcome Outcome { get; private set; }

    public ulong Revision { get; private set; }

    /// <summary>The answer to a write that has more to tell than its revision; null = none such.</summary>
    public WriteResult? Told { get; private set; }

    public KvException? Error { get; private set; }

    public bool IsSettled { get; private set; }

    /// <summary>Whether a write may still take effect, or have taken it unknown.</summary>
    public bool IsOpenToDoubt => !IsSettled && (MaybeExecuted || InFlight);

    /// <summary>Its newest attempt in <see cref="LateAttempts"/>; 0 = none.</summary>
    public ulong LateRequestId { get; set; }

    /// <summary>The size that the leader has named for the response; 0 = none, or it is reserved.</summary>
    public uint UnreservedBytes { get; set; }

    /// <summary>How often the memory for a response was not free.</summary>
    public int MemoryWaitCount { get; private set; }

    public override bool Wanted => !_isDetached && Operation.Wants(this);

    public override Activity? Span => Operation.Span;

    public override Instant Deadline => Operation.Deadline;

    /// <summary>
    /// The retry of a write in doubt ends that doubt, a read with a reserved response has had its turn, and a watch has
    /// only one poll per region.
    /// </summary>
    public override bool IsUrgent => MaybeExecuted || _reservedBytes > 0 || Operation.IsUrgent || Operation.ParkMs > 0;

    public override string? Tenant => Operation.Budget?.Tenant;

    public override long TimeoutMs => Operation.Deadline.MsSince(Operation.SubmittedAt);

    protected override string? LookupError => Region is null ? pump.Finder.LastError : null;

    public override int AttemptTimeoutMs(KvClientOptions options) =>
        Math.Min((int)options.AttemptTimeout.TotalMilliseconds, Operation.AttemptMsMax);

    public override void Dispatch() => pump.Regions.Dispatch(this);

    public override void Fill(Request request)
    {
        Invariant.Require(Region is not null);
        request.RegionId = Region.Id;
        request.Version = Region.Version;
        request.FromStandbyService = pump.Options.IsStandbyService && Operation.IsWrite;
        request.PrimaryOnly = Operation.IsPrimaryOnly || !pump.Options.AnySite;
        request.AnySite = !request.PrimaryOnly;
        request.ForLostKeys = pump.Options.IsForLostKeys;
        if (pump.LaneOf(Region.LeaderStoreId) is { IsDown: true } leader)
        {
            // The store that gets the request may still reach the leader.
            uint forMs = (uint)Math.Min(pump.Now.MsSince(leader.DownSince), uint.MaxValue);
            request.Unreachable = new UnreachableLeader { StoreId = Region.LeaderStoreId, ForMs = forMs };
        }

        if (Operation.EndsIfHeld)
        {
            request.Wait = new KeyWait();
        }
        else if (Operation.Queues || HasQueued || pump.Options.AttemptTimeout < ShortAttempt)
        {
            request.Wait = new KeyWait
            {
                MaxMs = (uint)Math.Min(KeyWaitMsMax, AttemptTimeoutMs(pump.Options) / 2),
                WaitedMs = (uint)(Operation.WaitedBeforeMs + pump.Now.MsSince(Operation.SubmittedAt)),
            };
        }

        if (Operation.Budget is not null)
        {
            request.ResponseBytesMax = Math.Max(_reservedBytes, IResponseBudget.SmallBytes);
            request.RoutedFor = Tenant ?? "";
        }

        Operation.Fill(this, request);
    }

    public override void OnResponse(StoreLane lane, Response response)
    {
        Operation.AnsweredBy = lane.Address;
        if (Operation.Budget is { } budget && response.Error is null)
        {
            ReleaseResponse();
            if (Operation.KeepsResults)
            {
                budget.Keep(response);
            }
        }

        pump.Regions.OnResponse(this, lane, response);
    }

    /// <summary>
    /// Reserves <see cref="UnreservedBytes"/>, and somewhat more: the response may grow until the next attempt.
    /// </summary>
    public bool TryReserveResponse()
    {
        ReleaseResponse();
        uint wanted = (uint)Math.Min(UnreservedBytes + (UnreservedBytes / 4L), uint.MaxValue);
        if (Operation.Budget?.TryReserve(wanted) != true)
        {
            MemoryWaitCount++;
            return false;
        }

        UnreservedBytes = 0;
        _reservedBytes = wanted;
        return true;
    }

    public override void OnNotSent(StoreLane lane) => pump.Regions.OnUnanswered(this);

    public override void OnInDoubt(StoreLane lane)
    {
        MaybeExecuted = Operation.IsWrite;
        pump.Regions.OnUnanswered(this);
    }

    public void MarkMaybeExecuted() => MaybeExecuted = Operation.IsWrite;

    /// <summary>The write's identity; made at the first send and the same for every retry (Once law).</summary>
    public WriteIdentity Identify()
    {
        if (_ticket is null)
        {
            _ticket = pump.Session.Issue();
            _stamp = (Region?.Time ?? default).Stamp(pump.Session.NewestRegionTime, pump.Now);
        }

        WriteIdentity identity = WriteSession.Identify(_ticket, _stamp);
        identity.IsOnlyAttempt = !MaybeExecuted;
        return identity;
    }

    /// <summary>
    /// The region refused the stamp as too old, or as too far ahead of its own time: regions led by machines whose wall
    /// clocks differ have different times. Nothing was executed by any attempt, so <paramref name="regionTime"/>, the
    /// region's own, makes it a write that was never sent before; the sequence may stay, since no region keeps an
    /// outcome of it.
    /// </summary>
    public void StampAnew(ulong regionTime)
    {
        Invariant.Require(!MaybeExecuted);
        _stamp = regionTime;
    }

    /// <summary>
    /// A region has found its sequence acknowledged, which only a clone of this process can have done. True = later
    /// writes get another session.
    /// </summary>
    public bool TryLeaveSession() => _ticket is not null && pump.Session.TryLeave(_ticket.Session);

    /// <summary>No attempt was executed, so it becomes a write that was never sent.</summary>
    public void ForgetIdentity()
    {
        Invariant.Require(!MaybeExecuted);
        ReleaseTicket();
    }

    public void CutTo(int mutationCount, int newCostBytes)
    {
        Invariant.Require(mutationCount > 0 && mutationCount <= MutationCount && !InFlight);
        MutationCount = mutationCount;
        CostBytes = newCostBytes;
    }

    /// <summary>Takes over what <paramref name="whole"/>, from which this call was cut, has been through.</summary>
    public void InheritFrom(RegionCall whole)
    {
        Invariant.Require(_ticket is null);
        if (whole._ticket is { } ticket)
        {
            WriteSession.Share(ticket);
            _ticket = ticket;
            _stamp = whole._stamp;
            MaybeExecuted = whole.MaybeExecuted;
            LastError = whole.LastError;
        }
    }

    public void Settle(BatchPartOutcome outcome, ulong revision, KvException? error, WriteResult? told = null)
    {
        Invariant.Require(!IsSettled);
        IsSettled = true;
        Outcome = outcome;
        Revision = revision;
        Error = error;
        Told = told;
        ReleaseTicket();
    }

    /// <summary>
    /// The operation is over: nothing more is sent. An attempt under way keeps its place in the store's window.
    /// </summary>
    public void Detach()
    {
        if (_isDetached)
        {
            // It may belong to the pump of another site.
            return;
        }

        _isDetached = true;
        if (!InFlight)
        {
            if (List is not null && Lane is { HasBacklog: true } && Deadline <= pump.Now)
            {
                Lane.OverloadedUntil = pump.Now.PlusMs(TimeoutMs);
            }

            List?.Remove(this);
        }

        pump.Late.Remove(this);
        ReleaseTicket();
        ReleaseResponse();
    }

    private void ReleaseResponse()
    {
        if (_reservedBytes > 0)
        {
            Operation.Budget!.Release(_reservedBytes);
            _reservedBytes = 0;
        }
    }

    private void ReleaseTicket()
    {
        if (_ticket is not null)
        {
            WriteSession.Release(_ticket);
            _ticket = null;
        }
    }
}
