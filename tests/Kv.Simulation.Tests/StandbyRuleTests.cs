using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Recovery;
using Kv.Recovery.Standby;
using Kv.Simulation.Standby;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Tests;

/// <summary>The rules of the Standby law that simulated worlds do not reach. The primary has no rows.</summary>
public sealed class StandbyRuleTests : IPrimary
{
    private const ulong Cluster = 5;

    private readonly EventQueue _events;
    private readonly ModelStandby _standby;
    private readonly StandbyOptions _options;
    private ulong _cluster = Cluster;
    private ulong _revision = 100;
    private ulong _confVersion = 1;
    private ulong _successor;
    private bool _hasLostViews;
    private bool _isWritten;
    private TimeSpan _pause;
    private int _viewCount;

    public StandbyRuleTests()
    {
        var clock = new SimClock();
        _events = new EventQueue(clock, new DeterministicRandom(1));
        _standby = new ModelStandby(_events, new DeterministicRandom(2));
        _options = new StandbyOptions { Clock = new SimTimers(clock, _events), Process = "p", Log = _ => { } };
        var role = new StandbyRole(StandbyRole.CurrentFormat, "id", Cluster, SequenceAdvance: 0);
        _standby.Write(StandbyKeys.Row(StandbyKeys.Role, StandbyRecords.Write(role)));
    }

    RowLimits IPrimary.Limits => new(KeyBytes: 100, ValueBytes: 100);

    WriteSwitch IPrimary.Modes => throw new NotSupportedException();

    private SentSteps Sent =>
        StandbyRecords.Parse<SentSteps>(StandbyKeys.Sent, _standby.Find(StandbyKeys.Sent)) ?? new();

    [Fact]
    [Sweep]
    public void IdleDay_OpensNoView_AndKeepsTheLagShort()
    {
        Send();
        for (int hour = 0; hour < 24; hour++)
        {
            Pass(seconds: 3_600);
            Assert.InRange((_options.Clock.GetUtcNow() - Sent.CurrentAt).TotalSeconds, 0, 31);
        }

        Assert.Equal(1, _viewCount);
        _isWritten = true;
        Pass(seconds: 2);
        Assert.InRange(Sent.Number, 2, 4);
    }

    [Theory]
    [InlineData(1, 95, 101)]
    [InlineData(100, 9, 11)]
    public void Steps_PauseWritersForAHundredthOfTheTimeAtMost(int pauseMs, int stepsMin, int stepsMax)
    {
        (_isWritten, _pause) = (true, TimeSpan.FromMilliseconds(pauseMs));

        Send();
        Pass(seconds: 100);

        Assert.InRange(_viewCount, stepsMin, stepsMax);
    }

    [Fact]
    public void StandbyLowOnSpace_GetsNoStep_UntilItHasSpace()
    {
        _standby.IsLowOnSpace = true;
        Send();
        Pass(seconds: 100);
        Assert.Equal(0, Sent.Number);

        _standby.IsLowOnSpace = false;
        Pass(seconds: 2);
        Assert.Equal(1, Sent.Number);
    }

    [Fact]
    public void AnotherClusterAtThePrimarysAddress_StopsTheSteps()
    {
        _isWritten = true;
        Task sending = Send();
        Pass(seconds: 5);
        long number = Sent.Number;

        _cluster++;
        Pass(seconds: 5);

        Assert.Contains("the standby follows cluster", FailureOf(sending));
        Assert.InRange(Sent.Number, number, number + 1);
    }

    [Fact]
    public void PrimaryThatLostWrites_StopsTheSteps_AlsoAfterItsRevisionsHaveRisenAgain()
    {
        _isWritten = true;
        Task sending = Send();
        Pass(seconds: 5);

        _revision--;
        Pass(seconds: 5);
        Assert.Contains("the primary has lost writes", FailureOf(sending));

        _revision += 10;
        sending = Send();
        Pass(seconds: 5);
        Assert.Contains("the primary has lost writes", FailureOf(sending));
    }

    [Fact]
    public void PrimaryThatLostAView_HaltsTheStandby_ThoughItsRevisionsHaveRisen()
    {
        _isWritten = true;
        Task sending = Send();
        Pass(seconds: 5);

        (_revision, _hasLostViews) = (_revision + 1_000, true);
        Pass(seconds: 5);

        Assert.Contains("the primary has lost writes", FailureOf(sending));
        Assert.Contains("the primary has lost writes", _standby.Progress!.Problem);
    }

    [Fact]
    public void UnsafeRecovery_HaltsTheStandby_AndARaisedRevisionDoesNot()
    {
        _isWritten = true;
        Task sending = Send();
        Pass(seconds: 5);
        _revision += 1UL << 32;
        Pass(seconds: 5);
        Assert.False(sending.IsCompleted);

        (_revision, _confVersion) = (_revision - 50 + (1UL << 32), _confVersion + Protocol.Epoch.RecoveryStep);
        Pass(seconds: 5);

        Assert.Contains("unsafe recovery", FailureOf(sending));
    }

    [Fact]
    public void IdlePrimaryThatSwitchesToAnotherStandby_IsAProblem_UntilThatIsUndone()
    {
        Send();
        Pass(seconds: 5);
        _successor = 9;
        Pass(seconds: 31);
        Assert.Contains("has given its writes", _standby.Progress!.Problem);

        _successor = 0;
        Pass(seconds: 31);
        Assert.Empty(_standby.Progress.Problem);
    }

    [Fact]
    public void ServiceThatAnotherReplaces_EndsAsTakenOver()
    {
        _isWritten = true;
        Task first = Send();
        Pass(seconds: 5);

        Task second = new Sender(this, _standby, _options with { Process = "q" }).RunAsync(CancellationToken.None);
        Pass(seconds: 5);

        Assert.IsType<TakenOverException>(first.Exception?.InnerException);
        Assert.False(second.IsCompleted);
    }

    [Fact]
    public void UnfinishedFirstCopy_IsNotPromoted()
    {
        Task promotion = new Promotion(_standby, _options).RunAsync(at: null, CancellationToken.None);
        Pass(seconds: 5);

        Assert.Contains("first copy is not finished", FailureOf(promotion));
    }

    [Fact]
    public void Marks_BeyondTheirMemory_AreForgotten_AndTheTrackerSaysSo()
    {
        _isWritten = true;
        var tracker = new ChangeTracker(this, from: null, markBytesMax: 1);
        var marks = new ChangeMarks(bytesMax: 1_000);

        Assert.True(tracker.SyncAsync(CancellationToken.None).IsCompletedSuccessfully);

        Assert.False(tracker.TryCopyTo(marks));
        Assert.True(marks.IsEmpty && tracker.HasMarks);
    }

    async IAsyncEnumerable<KvChanges> IPrimary.WatchAsync(
        KvCursor? from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            var response = new ChangesResponse();
            response.Changes.AddRange(_isWritten ? [new Change { Key = ByteString.CopyFromUtf8("a") }] : []);
            yield return new KvChanges(response, new KvCursor(_cluster, RevisionMap.Zero), isCurrent: true);
            await _options.PauseAsync(TimeSpan.FromMilliseconds(500), cancellationToken);
        }
    }

    Task<ulong> IPrimary.FindSuccessorAsync(CancellationToken cancellationToken) => Task.FromResult(_successor);

    Task<PrimaryView> IPrimary.OpenViewAsync(
        StandbyView? standby, Action<TimeSpan> onPause, CancellationToken cancellationToken)
    {
        _viewCount++;
        onPause(_pause);
        var opened = new ViewStepResult
        {
            Revision = _revision,
            Region = new Region { Epoch = new RegionEpoch { ConfVersion = _confVersion } },
            Standby = _hasLostViews ? new StandbyView() : standby,
        };
        var part = new ViewPart(1, default, default, opened, []) { ClusterId = _cluster };
        var reader = new ViewReader(
            [part], new ReadAhead(TimeProvider.System), (page, _) => ValueTask.FromResult(page));
        return Task.FromResult(new PrimaryView(reader, () => ValueTask.CompletedTask));
    }

    private static string FailureOf(Task ended) =>
        Assert.IsType<RecoveryException>(ended.Exception?.InnerException).Message;

    private Task Send() => new Sender(this, _standby, _options).RunAsync(CancellationToken.None);

    private void Pass(int seconds)
    {
        Instant end = _events.Now.PlusMs(seconds * 1_000L);
        while (_events.TakeOne(end))
        {
        }
    }
}
