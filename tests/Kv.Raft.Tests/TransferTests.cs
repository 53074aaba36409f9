using Kv.Base;
using Kv.Raft.Tests.Harness;

namespace Kv.Raft.Tests;

/// <summary>The Transfer law.</summary>
public sealed class TransferTests
{
    [Fact]
    public void Transfer_CaughtUpTarget_LeadsAtOnceInTheNextTerm()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Tick(2);
        Term term = group[1].Core.Term;
        group[1].Core.TransferLeadership(new PeerId(2), group[1].Now);
        group.Settle();
        Assert.True(group[2].Core.IsLeader);
        Assert.Equal(term.Next(), group[2].Core.Term);
        Assert.Equal(Role.Follower, group[1].Core.Role);
    }

    [Fact]
    public void Transfer_TargetCloseBehind_IsCaughtUpFirst_AndProposalsWait()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Tick(2);
        group.Propose(1, 1);
        group[1].Core.TransferLeadership(new PeerId(3), group[1].Now);
        Assert.Equal(ProposeOutcome.Transferring, group.Propose(1, 2).Outcome);
        Assert.DoesNotContain(group.Sent, m => m.Kind == MessageKind.TimeoutNow);
        group.Tick(5);
        Assert.True(group[3].Core.IsLeader);
        Assert.Equal([1UL], TestGroup.ValuesOf(group[3].Applied));
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(20, false)]
    public void Transfer_TargetThatLags_StopsNoProposal_AndLeadsOnlyIfItCatchesUpInTime(int lagTicks, bool leads)
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Lose = static m => m.Kind == MessageKind.Append && m.To == new PeerId(3);
        group.Propose(1, 1);
        group.Tick(2);

        group[1].Core.TransferLeadership(new PeerId(3), group[1].Now);
        for (int tick = 0; tick < lagTicks; tick++)
        {
            Assert.True(group.Propose(1, 2).IsAccepted);
            group.Tick(1);
            Assert.True(group[1].LeaseRuns);
        }

        group.Lose = static _ => false;
        group.Tick(5);
        Assert.Equal((!leads, leads), (group[1].Core.IsLeader, group[3].Core.IsLeader));
    }

    /// <summary>
    /// Row A11: aborted or not, after TimeoutNow there is no lease in this term; reads take rounds. Nobody gets the
    /// message, neither the target nor the one that is asked next.
    /// </summary>
    [Fact]
    public void A11_TransferGivenUp_ProposalsGoOnAndTheLeaseStaysOff()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Tick(2);
        Assert.True(group[1].LeaseRuns);
        group.Lose = m => m.Kind == MessageKind.TimeoutNow;
        group[1].Core.TransferLeadership(new PeerId(2), group[1].Now);
        Assert.False(group[1].LeaseRuns);
        group.Tick(19);
        Assert.Equal(ProposeOutcome.Transferring, group.Propose(1, 1).Outcome);
        group.Tick(2);
        Assert.True(group[1].Core.TransferTarget.IsNone);
        Assert.True(group.Propose(1, 1).IsAccepted);
        group.Tick(10);
        Assert.Equal(Instant.Zero, group[1].Core.LeaseEnd(group[1].Now));
        Assert.True(group[1].Core.ReadIndex(1, group[1].Now));
        group.Settle();
        Assert.False(group[1].Reads.Single().Refused);
    }

    [Fact]
    public void TargetHasForgottenTheLeader_StillObeysItsOrder()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Lose = m =>
        {
            if (m.Kind == MessageKind.TimeoutNow)
            {
                group[2].Core.ForgetLeader(group[2].Now);
            }

            return false;
        };

        group[1].Core.TransferLeadership(new PeerId(2), group[1].Now);
        group.Tick(1);

        Assert.True(group[2].Core.IsLeader);
    }

    [Fact]
    public void A11_TransferGivenUpBeforeTimeoutNow_LeaseComesBack()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Lose = static m => m.Kind == MessageKind.Append && m.To == new PeerId(3);
        group.Tick(2);
        group.Propose(1, 1);
        group[1].Core.TransferLeadership(new PeerId(3), group[1].Now);
        Assert.False(group[1].LeaseRuns);
        group.Tick(12);
        Assert.True(group[1].LeaseRuns);
    }

    /// <summary>
    /// The target stopped before it got the order, and obeys when it runs again: it has heard of no other term yet. But
    /// there is one: when the leader gave it up, it handed over to the third.
    /// </summary>
    [Fact]
    public void TargetWasFrozenWithTheOrder_AnotherLeadsMeanwhile_AndIsNotDeposed()
    {
        var group = new TestGroup(3);
        group.Checker = new SafetyChecker(group);
        group.Elect(1);
        group.Tick(2);
        Term term = group[1].Core.Term;
        Message? order = null;
        group.Lose = m =>
        {
            order = m.Kind == MessageKind.TimeoutNow && m.To == new PeerId(2) ? m : order;
            return m == order;
        };
        group[1].Core.TransferLeadership(new PeerId(2), group[1].Now);
        group[2].IsPaused = true;
        group.Tick(9);
        Assert.Equal((true, term), (group[1].Core.IsLeader, group[1].Core.Term));
        group.Tick(2);
        Assert.Equal((true, term.Next()), (group[3].Core.IsLeader, group[3].Core.Term));
        group.Tick(3);
        Assert.True(group[3].LeaseRuns);
        Assert.True(group.Propose(3, 1).IsAccepted);

        group[2].IsPaused = false;
        group.Deliver(order!.Value);
        Assert.Equal((Role.Candidate, term.Next()), (group[2].Core.Role, group[2].Core.Term));
        group.Tick(30);
        Assert.Equal((true, term.Next()), (group[3].Core.IsLeader, group[3].Core.Term));
        Assert.Equal(new PeerId(3), group[2].Core.Leader);
    }

    /// <summary>
    /// The one peer that could lead is reached by the third only, which needs what the leader cannot give.
    /// </summary>
    [Fact]
    public void LeaderStandsBack_AndCanHandOverToNobodyItReaches_Resigns()
    {
        var group = new TestGroup(3);
        group.Checker = new SafetyChecker(group);
        group.Elect(1);
        group.Isolate(3);
        group.Propose(1, 1);
        group.Settle();
        group.Heal();
        group.Lose = static m => (m.From.Value + m.To.Value == 3)
            || (m.Kind == MessageKind.Append && m.From == new PeerId(1));
        group[1].Core.StandsBack = true;
        group.Tick(200);

        Assert.True(group[2].Core.IsLeader);
        Assert.Equal([1UL], TestGroup.ValuesOf(group[3].Applied));
    }

    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 1)]
    public void Resign_SuccessorLacksAnEntry_TheOldLeaderWinsOnlyIfNoOtherPeerCan(bool isThirdUp, ulong winner)
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Isolate(2);
        group.Propose(1, 1);
        group.Settle();
        group.Heal();
        group[3].IsPaused = !isThirdUp;

        group[1].Core.ResignFor(new PeerId(2));
        group.Settle();
        group[1].Core.ElectionTimeoutTicks = 10;
        group[3].Core.ElectionTimeoutTicks = 19;
        group.Tick(60);

        Assert.Equal(new PeerId(winner), group[2].Core.Leader);
    }

    /// <summary>Nobody waits for a peer that may not be there.</summary>
    [Fact]
    public void Transfer_TargetWasNotHeardOfLately_IsAskedFirstWhileWritesGoOn()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Tick(2);
        group.Isolate(2);
        group.Tick(2);
        group[1].Core.TransferLeadership(new PeerId(2), group[1].Now);
        Assert.True(group[1].Core.IsHandingOver);
        for (int i = 0; i < 10; i++)
        {
            Assert.True(group.Propose(1, (ulong)i).IsAccepted);
            Assert.True(group[1].LeaseRuns);
            group.Tick();
        }

        Assert.False(group[1].Core.IsHandingOver);
        group.Heal();
        group.Tick(5);
        Assert.DoesNotContain(group.Sent, m => m.Kind == MessageKind.TimeoutNow);
        Assert.True(group[1].Core.IsLeader);

        group.Tick();
        group[1].Core.TransferLeadership(new PeerId(2), group[1].Now);
        group.Tick(2);
        Assert.True(group[2].Core.IsLeader);
    }

    [Fact]
    public void TimeoutNow_OfAnotherTermOrNotFromTheLeader_IsVoid()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Elect(2);
        Term term = group[2].Core.Term;
        foreach ((ulong from, ulong offset) in new[] { (2UL, 1UL), (1UL, 0UL) })
        {
            group.Deliver(new Message
            {
                Kind = MessageKind.TimeoutNow,
                From = new PeerId(from),
                To = new PeerId(3),
                Term = new Term(term.Value - offset),
            });
        }

        group.Settle();
        Assert.Equal(Role.Follower, group[3].Core.Role);
        Assert.Equal(term, group[3].Core.Term);
    }

    [Fact]
    public void TransferCampaign_Lost_NextCampaignKeepsPromisesAgain()
    {
        var group = new TestGroup(3);
        group.Elect(1);
        group.Tick(2);
        group.Lose = m => m.Kind == MessageKind.VoteResponse;
        group[1].Core.TransferLeadership(new PeerId(2), group[1].Now);
        group.Settle();
        group.Tick(60);
        group.Lose = null;
        Term transferTerm = group.Sent.First(m => m.Transfer).Term;
        Assert.All(group.Sent.Where(m => m.Transfer), m => Assert.Equal(transferTerm, m.Term));
        group.AwaitLeader();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(9)]
    public void Transfer_ToItselfALearnerOrAStranger_DoesNothing(ulong target)
    {
        var conf = new ConfState([new PeerId(1), new PeerId(2), new PeerId(3)], [new PeerId(4)], [], [], false);
        var group = new TestGroup(conf);
        group.Elect(1);
        group[1].Core.TransferLeadership(new PeerId(target), group[1].Now);
        Assert.True(group[1].Core.TransferTarget.IsNone);
        Assert.True(group.Propose(1, 1).IsAccepted);
    }
}
