using Kv.Client.Queues;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Queues;

public sealed class JobBoardTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly QueueKeys _keys = new("q");
    private readonly JobBoard _board;

    public JobBoardTests() => _board = new JobBoard(_keys, new KvWorkerOptions(), _clock);

    [Fact]
    public void Claim_Expires_OnlyAfterItsWholeTimeWithoutARenewal()
    {
        const string Claimed = """{"attempts":1,"claim":"a","claim_ms":30000}""";
        Assert.Empty(Scan(Row(1, Claimed)));
        _clock.Advance(TimeSpan.FromSeconds(30));
        Assert.Empty(Scan(Row(1, Claimed, revision: 2)));
        _clock.Advance(TimeSpan.FromSeconds(29));
        Assert.Empty(Scan(Row(1, Claimed, revision: 2)));
        Assert.Equal(TimeSpan.FromSeconds(1), _board.UntilNextScan());

        _clock.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(JobRecord.ExpiredError, Scan(Row(1, Claimed, revision: 2)).Single().Record!.Error);
    }

    [Fact]
    public void JobsThatCrashedTwice_RunOneAtATime_BesideAnyOthers()
    {
        const string Crashed = $$"""{"attempts":2,"error":"{{JobRecord.ExpiredError}}"}""";

        List<OfferedJob> first = Scan(Row(1, Crashed), Row(2, Crashed), Row(3, "{}"));
        _board.OnEnded(first[0], JobOutcome.Completed);

        Assert.Equal([2, 0], first.Select(job => job.Record!.Attempts));
        Assert.Single(Scan(Row(2, Crashed), Row(3, "{}")));
    }

    [Fact]
    public void IdleWorker_ScansNothing_AndStartsAWatchedJobWithoutAScan()
    {
        Assert.Empty(Scan());
        _clock.Advance(TimeSpan.FromDays(1));
        KeyValueEntry row = Row(1, "{}");

        _board.OnChanges(new KvChanges([new KvChange { Key = row.Key, Value = row.Value, Revision = 1 }]));

        Assert.Equal(row.KeyText, _board.Take()!.Row.KeyText);
        Assert.Null(_board.BeginScan(isWatched: true));
    }

    [Fact]
    public void MissedClaim_EndsTheWorkOnItsPage()
    {
        Scan();
        _board.OnPage(0, new KvPage([Row(1, "{}"), Row(2, "{}")], null));

        _board.OnEnded(_board.Take()!, JobOutcome.Missed);

        Assert.Null(_board.Take());
        Assert.Equal(0, _board.BeginScan(isWatched: true));
    }

    [Fact]
    public void LongLane_IsReadPageByPage_AndThenFromItsHeadAgain()
    {
        Scan();
        _board.OnPage(0, new KvPage([Row(1, "{}")], "next"));
        Assert.Equal((0, "next"), (_board.BeginScan(isWatched: true), _board.PositionOf(0)));

        _board.OnPage(0, new KvPage([], null));

        Assert.Equal((0, null), (_board.BeginScan(isWatched: true), _board.PositionOf(0)));
        Assert.Null(_board.BeginScan(isWatched: true));
    }

    private KeyValueEntry Row(int number, string header, ulong revision = 1) =>
        new((KvBytes)_keys.Ready($"{number:x30}00"), (KvBytes)(header + "\n"), revision);

    /// <summary>Scans all lanes, of which the first has the rows.</summary>
    private List<OfferedJob> Scan(params KeyValueEntry[] rows)
    {
        _board.ScanAll();
        while (_board.BeginScan(isWatched: true) is { } lane)
        {
            _board.OnPage(lane, new KvPage(lane == 0 ? rows : [], null));
        }

        return [.. rows.Select(_ => _board.Take()).OfType<OfferedJob>()];
    }
}
