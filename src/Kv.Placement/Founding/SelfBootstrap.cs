// Owns what a founder without a cluster does by itself (System region law). It inspects all other founders, again and
// again. If one has a cluster, it joins. If all respond and are empty, the first of them runs the bootstrap.
// Invariant: a founder that does not respond is never taken for empty.
using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Placement.Founding;

internal sealed class SelfBootstrap(
    FoundingOptions options, FoundingJournal journal, JoinState join, FoundingCoordinator coordinator,
    IFoundingPeer peers, ISelfBootstrapListener listener, Action<Action> post, ILogger log)
{
    private readonly FoundingWish _wish = FoundingWish.Read(options.SelfBootstrap!, out _)!;
    private readonly string _self = PeerAddress.Normalise(options.Self.PeerAddress)!;
    private Round? _round;
    private Instant _due = Instant.Zero;
    private Instant? _startedAt;

    /// <summary>When it found all founders empty, for a bootstrap that it must not take part in.</summary>
    private Instant? _foundOpenAt;

    public Instant NextDue => IsSearching ? _due : Instant.Never;

    private bool IsSearching =>
        join is { IsJoining: false, ClusterId: 0 } && journal.Step is FoundingStep.None or FoundingStep.Prepared;

    private IEnumerable<string> Others => _wish.Founders.Where(address => address != _self);

    public bool Advance(Instant now)
    {
        _startedAt ??= now;
        bool isComplete = _round?.Replies.Count == _wish.Founders.Count - 1;
        if (!IsSearching || (now < _due && !isComplete))
        {
            return false;
        }

        if (_round is { } round)
        {
            _round = null;
            _due = now.PlusMs(options.RetryMs);
            Judge(round, now);
        }
        else
        {
            _due = now.PlusMs(options.CallTimeoutMs);
            Inspect();
        }

        return true;
    }

    /// <summary>The store at this address belongs to a cluster that is bootstrapped.</summary>
    public void OnClusterAt(string address)
    {
        if (IsSearching && journal.Step == FoundingStep.None)
        {
            join.IsJoining = true;
            coordinator.GiveWay();
            listener.OnClusterFound([.. Others.Prepend(address).Distinct()]);
        }
    }

    private void Inspect()
    {
        var round = new Round(journal.ClusterId, []);
        _round = round;
        foreach (string address in Others)
        {
            peers.Inspect(address, reply => post(() =>
            {
                round.Replies[address] = reply;
                if (reply.Value is { ClusterId: not 0, Undecided: false } other)
                {
                    OnClusterAt(address);
                    CommitIfPreparedFor(other.ClusterId);
                }
            }));
        }
    }

    /// <summary>The founders that knew the outcome may all have been replaced since.</summary>
    private void CommitIfPreparedFor(ulong cluster)
    {
        if (journal.Step == FoundingStep.Prepared && journal.ClusterId == cluster)
        {
            journal.Commit(journal.Record.Plan.Founders);
        }
    }

    private void Judge(Round round, Instant now)
    {
        if (round.PreparedFor != journal.ClusterId)
        {
            return;
        }

        // Not at once: the other founders have to find this one empty too, and an existing cluster may call.
        if (_foundOpenAt is { } found && now.MsSince(found) >= options.ListenFirstMs)
        {
            listener.OnOpenBootstrap();
            return;
        }

        foreach (string address in Others)
        {
            if (WhyWaitFor(round.Replies.GetValueOrDefault(address)) is { } why)
            {
                // The failure of a call begins with its address.
                string text = why.StartsWith(address, StringComparison.Ordinal) ? why : $"{address}: {why}";
                listener.OnWaiting(
                    $"waiting for founder {text}; if the cluster exists already, set cluster.join on this store");
                return;
            }
        }

        if (journal.Step == FoundingStep.Prepared)
        {
            ForgetAnOrphanedPlan(round);
        }
        else if (options.NeedsAccessControl && _wish.Policy is null)
        {
            _foundOpenAt ??= now;
        }
        else if (_wish.Founders[0] != _self)
        {
            listener.OnWaiting($"waiting for founder {_wish.Founders[0]} to bootstrap the cluster");
        }
        else if (!coordinator.IsAsked && now.MsSince(_startedAt!.Value) >= options.ListenFirstMs)
        {
            coordinator.OnInit(options.SelfBootstrap!, now, OnInitEnded);
        }
    }

    private string? WhyWaitFor(FoundingReply<InspectResponse> reply) => reply.Value switch
    {
        null => reply.Failure ?? reply.Refusal ?? "no response",
        { Joining: true } => "it is joining a cluster",
        { ClusterId: 0, PlanHash: 0 } => "it lacks the setting cluster.founders",
        { ClusterId: 0 } other when other.PlanHash != _wish.Hash =>
            "it has other values for cluster.founders, cluster.initialSplitKeys or cluster.adminTokenFile",
        _ => null,
    };

    /// <summary>
    /// The coordinator has lost its disk, and nobody is left who could tell the outcome. A prepared store has never
    /// voted, so nothing is lost with its plan.
    /// </summary>
    private void ForgetAnOrphanedPlan(Round round)
    {
        bool MayKnowOutcome(string address)
        {
            InspectResponse other = round.Replies[address].Value!;
            bool isCoordinator = address == _wish.Founders[0];
            return other.ClusterId == round.PreparedFor && (isCoordinator || !other.Undecided);
        }

        if (journal.Record.Plan.PlanHash == _wish.Hash && !Others.Any(MayKnowOutcome))
        {
            log.LogWarning(
                "no founder knows the outcome of the bootstrap of cluster {Cluster}: starting over",
                new ClusterId(round.PreparedFor));
            journal.ForgetPlan();
        }
    }

    private void OnInitEnded(FoundingReply<InitResponse> reply)
    {
        if (reply.Value is null && IsSearching)
        {
            listener.OnWaiting($"cannot bootstrap the cluster yet: {reply.Refusal ?? reply.Failure}");
        }
    }

    /// <param name="PreparedFor">The cluster that this store was prepared for when it asked; 0 = none.</param>
    /// <param name="Replies">By address.</param>
    private sealed record Round(ulong PreparedFor, Dictionary<string, FoundingReply<InspectResponse>> Replies);
}
