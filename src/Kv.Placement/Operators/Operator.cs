using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Schedulers;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Operators;

/// <summary>
/// Work on one region that has begun and is not over. A region has one operator at most. Its progress is read from what
/// stores report, never from what was ordered.
/// </summary>
/// <param name="lead">The leadership that it ends with.</param>
/// <param name="region">The region.</param>
/// <param name="why">Why it was begun.</param>
/// <param name="timeoutMs">The operator fails after this time.</param>
internal abstract class Operator(Leadership lead, RegionId region, Why why, int timeoutMs)
{
    /// <summary>For logs, and for orders to stores.</summary>
    public ulong Id { get; } = lead.Driver.NextOperatorId(lead.Term);

    public RegionId Region { get; } = region;

    public Why Why { get; } = why;

    public Instant Began { get; } = lead.Now;

    public int TimeoutMs { get; } = timeoutMs;

    public Instant Deadline { get; } = lead.Now.PlusMs(timeoutMs);

    /// <summary>The scheduler that began it; null = an administrator asked for it.</summary>
    public Scheduler? By { get; init; }

    public bool IsAsked => By is null;

    /// <summary>It replaces a lost or missing peer, as this driver or an earlier one found.</summary>
    public bool Urgent { get; init; } = IsUrgent(why);

    public Priority Priority => Urgent ? Priority.Urgent : By?.Priority ?? Priority.High;

    /// <summary>Called once when it ends: null = done, else why not.</summary>
    public Action<string?>? Done { get; init; }

    /// <summary>Called before <see cref="Done"/> when it was overtaken. True = another will answer instead.</summary>
    public Func<bool>? TryAskAgain { get; init; }

    /// <summary>It has ended without effect, only because something else happened to the region first.</summary>
    public bool IsOvertaken { get; protected set; }

    /// <summary>The last refusal of the step that is still tried; null = there was none.</summary>
    public string? LastRefusal { get; set; }

    public bool IsOpen => Lead.Operators.Find(Region) == this;

    /// <summary>The name of its kind for programs.</summary>
    public abstract string Kind { get; }

    /// <summary>What happens to the region, as in "region 7 is …".</summary>
    public abstract string Doing { get; }

    /// <summary>Its goal, in one line.</summary>
    public abstract string What { get; }

    public virtual IEnumerable<OperatorStep> Steps => [];

    /// <summary>The store that the region's leader is moved to, when that is all it does; else none.</summary>
    public virtual StoreId LeaderGoesTo => default;

    /// <summary>The neighbour that takes the region over; none = no merge.</summary>
    public virtual RegionId MergesInto => default;

    /// <summary>Its progress shows in reports of other regions, too.</summary>
    public virtual bool ShowsInOtherRegions => false;

    /// <summary>It has ordered a leader away and waits until that has gone.</summary>
    public virtual bool WaitsForLeader => false;

    /// <summary>
    /// It makes way for what administrators ask for. <see cref="CanEndEarly"/> says whether it is ended for that; else
    /// it is over soon and waited for.
    /// </summary>
    public virtual bool MakesWay => false;

    public virtual bool CanEndEarly => false;

    protected Leadership Lead { get; } = lead;

    /// <summary>Whether the reason is a region with fewer living voters than it should have, or no writes.</summary>
    public static bool IsUrgent(Why why) =>
        why.Reason is Reason.StoreDown or Reason.StoreReplaced or Reason.StoreLost or Reason.PeerStopped
            or Reason.TooFewVoters or Reason.QuorumFull;

    /// <summary>Whether it adds or removes a peer on the store.</summary>
    public virtual bool Touches(StoreId store) => false;

    /// <summary>Stores to and from which it moves peers.</summary>
    public virtual IEnumerable<StoreId> StoresTouched() => [];

    /// <summary>The stores that have a peer of the region once it is done; null = it changes no peers.</summary>
    public virtual IReadOnlyList<StoreId>? StoresAfter(Protocol.RegionDescriptor before) => null;

    /// <summary>Adds what it will change of the stores' shares.</summary>
    public virtual void AddTo(OpenShares shares, RegionEntry region)
    {
    }

    /// <summary>Called once, when the operator is open.</summary>
    public virtual void Begin() => Advance();

    /// <summary>Ends the operator if the reports show that it is done or void; else orders what comes next.</summary>
    public abstract void Advance();

    /// <summary>A store has refused an order of this operator.</summary>
    public abstract void OnRefused(StoreId store, OrderRefusal refusal);

    /// <summary>The operator ends next, because its time is up.</summary>
    public virtual void OnTimeout(string failure)
    {
    }

    /// <summary>Adds to a failure what the operator leaves to the administrator.</summary>
    public virtual string DescribeFailure(string failure) => failure;

    /// <summary>The operator is over, and <see cref="Done"/> is called next.</summary>
    public virtual void OnEnded(string? failure)
    {
    }

    public OperatorStatus Status()
    {
        var status = new OperatorStatus
        {
            Id = Id,
            RegionId = Region.Value,
            Kind = Kind,
            What = What,
            Reason = Why.ToString(),
            ReasonName = ReasonText.NameOf(Why.Reason),
            BeganMsAgo = (ulong)Math.Max(0, Lead.Now.MsSince(Began)),
            TimeoutMs = (ulong)TimeoutMs,
            LastRefusal = LastRefusal ?? "",
            Asked = IsAsked,
            Priority = $"{Priority}".ToLowerInvariant(),
        };
        status.Steps.AddRange(Steps);
        return status;
    }

    protected static RegionEpoch Message(Epoch epoch) =>
        new() { ConfVersion = epoch.ConfVersion, Version = epoch.Version };

    protected void End(string? failure) => Lead.Operators.End(this, failure);

    protected void Order(LeaderTransfer transfer)
    {
        var orders = new PlacementOrders { PlacementTerm = Lead.Term };
        orders.Transfers.Add(new TransferOrder
        {
            OperatorId = Id,
            RegionId = transfer.Region.Value,
            Epoch = Message(transfer.Epoch),
            ToPeerId = transfer.ToPeer.Value,
            Reason = transfer.Reason,
        });
        Lead.Driver.Outbox.Send(transfer.From, orders);
    }
}
