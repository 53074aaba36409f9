using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Protocol.Watching;
using Kv.Recovery.Standby;
using Kv.Simulation.Standby;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Tests;

/// <summary>Steps that wait in a delayed standby: how they are checked, planned and merged.</summary>
public sealed class WaitingStepTests
{
    private readonly EventQueue _events;
    private readonly ModelStandby _standby;
    private readonly StandbyOptions _options;
    private readonly List<string> _log = [];
    private readonly DateTimeOffset _start;
    private long _number;

    public WaitingStepTests()
    {
        var clock = new SimClock();
        _events = new EventQueue(clock, new DeterministicRandom(1));
        _standby = new ModelStandby(_events, new DeterministicRandom(2));
        _options = new StandbyOptions { Clock = new SimTimers(clock, _events), Process = "p", Log = _log.Add };
        _start = _options.Clock.GetUtcNow();
        Save(StandbyKeys.Role, new StandbyRole(StandbyRole.CurrentFormat, "id", Primary: 5, SequenceAdvance: 0));
        AddStep(new StepBlock(Range: null, []));
    }

    private string[] Rows => [.. _standby.Rows.Values.Select(row => $"{Text(row.Key)}={Text(row.Value!.Value)}")];

    [Theory]
    [InlineData(1)]
    [InlineData(2_000)]
    [InlineData(1 << 20)]
    public void RandomSteps_MergedAndInterrupted_GiveTheRowsOfTheLastOne(long mergeBytes)
    {
        var random = new Random((int)mergeBytes);
        var expected = new SortedDictionary<int, string>();
        for (int step = 0; step < 200; step++)
        {
            int key = random.Next(10, 90);
            bool isRange = random.Next(5) == 0;
            string? value = isRange || random.Next(4) > 0 ? $"{step}" : null;
            KvRange? range = isRange ? new KvRange($"{key}", $"{key + 5}") : null;
            AddStep(new StepBlock(range, [Row($"{key}", value)]));
            Enumerable.Range(key, isRange ? 5 : 1).ToList().ForEach(one => expected.Remove(one));
            if (value is not null)
            {
                expected[key] = value;
            }
        }

        _standby.FaultShare = 0.02;
        for (int run = 0; run < 200 && _standby.Find(StandbyKeys.Role) is not null; run++)
        {
            StandbyOptions options = _options with { Process = $"p{run}", MergeBytes = mergeBytes >> (run % 2) };
            _ = new Promotion(_standby, options).RunAsync(at: null, CancellationToken.None);
            Pass(seconds: 60);
        }

        Assert.Equal(expected.Select(row => $"{row.Key}={row.Value}"), Rows);
    }

    [Fact]
    public void ThousandSmallSteps_TakeFewTransactions()
    {
        AddSteps(1_000);
        int commits = 0;
        _standby.Committed = _ => commits++;

        Finish(new Promotion(_standby, _options).RunAsync(at: null, CancellationToken.None));

        Assert.Equal(["a=1001"], Rows);
        Assert.InRange(commits, 1, 15);
    }

    [Fact]
    public void LongReplay_ShowsItsProgress()
    {
        AddSteps(300);

        Finish(new Promotion(_standby, _options with { MergeBytes = 1 }).RunAsync(at: null, CancellationToken.None));

        Assert.Matches(@"^applied \d+ of 301 steps, up to ", _log[0]);
    }

    [Fact]
    public void Plan_NamesTheMomentThatThePromotionGives_AndTheNextOne()
    {
        AddSteps(9);
        DateTimeOffset at = _start.AddSeconds(59);
        StandbyState state = Finish(StandbyState.ReadAsync(_standby, CancellationToken.None));

        PromotionPlan plan = Finish(PromotionPlan.MakeAsync(_standby, state, at, CancellationToken.None));

        Assert.Equal(new PromotionPlan(5, _start.AddSeconds(50), _start.AddSeconds(60)), plan);
        Assert.Equal(plan.Moment, Finish(new Promotion(_standby, _options).RunAsync(at, CancellationToken.None)));
        Assert.Equal(["a=5"], Rows);
    }

    [Theory]
    [InlineData("header")]
    [InlineData("000000000000")]
    public void StepThatIsLostWithinTheDelay_IsReported_WithAMomentThatCanBePromoted(string part)
    {
        AddSteps(9);
        _ = new ApplyService(_standby, _options).RunAsync(TimeSpan.FromHours(6), CancellationToken.None);
        Pass(seconds: 10);
        Assert.Empty(_standby.Progress!.Problem);

        _standby.Write(StandbyKeys.Row(StandbyKeys.Step("id", 7) + part, value: null));
        Pass(seconds: 10);

        var at = DateTimeOffset.Parse(_standby.Progress.Problem.Split("--at ")[1].Split('\'')[0]);
        Finish(new Promotion(_standby, _options).RunAsync(at, CancellationToken.None));
        Assert.Equal(["a=6"], Rows);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(6)]
    public void RowBeyondTheLimits_IsReported_UntilTheyAreRaised(int delayHours)
    {
        AddStep(new StepBlock(Range: null, [Row("a", new string('x', 500))]));
        _standby.Limits = new RowLimits(KeyBytes: 100, ValueBytes: 499);
        _ = new ApplyService(_standby, _options).RunAsync(TimeSpan.FromHours(delayHours), CancellationToken.None);
        Pass(seconds: 5);
        Assert.Contains("limits.valueBytesMax=500", _standby.Progress!.Problem);

        _standby.Limits = new RowLimits(KeyBytes: 100, ValueBytes: 500);
        Pass(seconds: 5);

        Assert.Empty(_standby.Progress.Problem);
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static KvViewRow Row(string key, string? value) =>
        StandbyKeys.Row(key, value is null ? null : Encoding.UTF8.GetBytes(value));

    private void Save<T>(string key, T record) => _standby.Write(StandbyKeys.Row(key, StandbyRecords.Write(record)));

    private void AddSteps(int count)
    {
        for (int i = 0; i < count; i++)
        {
            AddStep(new StepBlock(Range: null, [Row("a", $"{_number + 1}")]));
        }
    }

    /// <summary>Steps are ten seconds apart.</summary>
    private void AddStep(StepBlock block)
    {
        DateTimeOffset time = _start.AddSeconds(10 * ++_number);
        _standby.Write(StandbyKeys.Row(StandbyKeys.Chunk("id", _number, 0), [0, .. block.Encode()]));
        Save(StandbyKeys.Header("id", _number), new StepHeader(time, ChunkCount: 1, IsWhole: true));
        string cursor = new KvCursor(5, RevisionMap.Zero).ToString();
        Save(StandbyKeys.Sent, new SentSteps { Number = _number, CurrentAt = time, WholeAt = _start, Cursor = cursor });
    }

    private T Finish<T>(Task<T> work)
    {
        Pass(seconds: 60);
        Assert.True(work.IsCompletedSuccessfully, work.Exception?.ToString());
        return work.Result;
    }

    private void Pass(int seconds)
    {
        Instant end = _events.Now.PlusMs(seconds * 1_000L);
        while (_events.TakeOne(end))
        {
        }
    }
}
