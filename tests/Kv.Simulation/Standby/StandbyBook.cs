// Judges a standby: after each step, and after its promotion, its keys are those of that step's view of the primary.
// So every key that differs between two consecutive views was marked (Standby law).
using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Protocol.V1;
using Kv.Recovery.Standby;

namespace Kv.Simulation.Standby;

internal sealed class StandbyBook(
    ModelStandby standby, SimPrimary primary, long sequenceAdvance, TimeProvider clock, Action<string> problem)
{
    private readonly Dictionary<long, (SentSteps Sent, SortedDictionary<byte[], long> Sequences)> _sent = [];
    private readonly List<(long Step, KvViewRow[] Rows, DateTimeOffset At)> _applied = [];
    private bool _isPromoted;

    public int JudgedCount { get; private set; }

    public void OnCommitted(IReadOnlyList<KvViewRow> rows)
    {
        if (_isPromoted && rows.Count > 0)
        {
            problem("the standby was written after its promotion");
        }

        _isPromoted = standby.Find(StandbyKeys.Role) is null;
        if (Find<SentSteps>(rows, StandbyKeys.Sent) is { } sent)
        {
            _sent.TryAdd(sent.Number, (sent, new(standby.Sequences, KeyOrder.Instance)));
        }

        if (Find<AppliedSteps>(rows, StandbyKeys.Applied) is { IsWhole: true, IsNextBegun: false } applied)
        {
            _applied.Add((applied.Number, UserRows(), clock.GetUtcNow()));
            Require(applied.MismatchCount == 0, $"step {applied.Number} differs from its digest");
        }
    }

    /// <param name="at">The time that the promotion was given.</param>
    public void Check(DateTimeOffset? at)
    {
        if (!_isPromoted || _applied.Count == 0)
        {
            problem("the standby was not promoted with a whole step");
            return;
        }

        long last = _applied[^1].Step;
        _applied.Add((last, [.. standby.Rows.Values], clock.GetUtcNow()));
        Require(at is not null || last == _sent.Keys.Max(), $"was promoted at step {last}, which is not its last");
        KvCursor cursor = KvCursor.Parse(_sent[_sent.Keys.Max()].Sent.Cursor!);
        Require(
            cursor.Revisions.Within(Protocol.Watching.KeyInterval.All).All(one =>
                one.Revision + 1_000_000 < standby.Revision),
            "has revisions that the primary may have given");
        Require(!(TruthOf(last)?.OpenedAt > at), $"was promoted at step {last}, whose view opened after the time");
        Require(!(_sent.GetValueOrDefault(last + 1).Sent?.CurrentAt <= at), $"was promoted before step {last + 1}");
        foreach ((long step, KvViewRow[] rows, DateTimeOffset appliedAt) in _applied)
        {
            if (TruthOf(step) is { } truth)
            {
                Judge(step, truth, rows, appliedAt > truth.RegionTime ? appliedAt : truth.RegionTime);
            }
        }
    }

    /// <summary>Some time after a switchover, the old primary has no write that the new one lacks.</summary>
    public void JudgeOldPrimary(List<ViewRow> rows, DateTimeOffset regionTime)
    {
        DateTimeOffset now = regionTime > clock.GetUtcNow() ? regionTime : clock.GetUtcNow();
        string[] old = [.. Describe(rows.Select(row => StepWriter.ValueOf(row, now)), now)];

        // A lease ends by the leader's own clock, which may be before its time.
        string? lost = old.Except(Describe(UserRows(), now))
            .Concat(Describe(UserRows().Where(row => row.Expires is null), now).Except(old)).FirstOrDefault();
        Require(lost is null, $"has lost a write in the switchover: {lost}");
    }

    private static T? Find<T>(IReadOnlyList<KvViewRow> rows, string key)
        where T : class => StandbyRecords.Parse<T>(
            key, rows.FirstOrDefault(row => Encoding.UTF8.GetString(row.Key.Span) == key)?.Value?.ToArray());

    private static IEnumerable<string> Describe(IEnumerable<KvViewRow> rows, DateTimeOffset now) => rows
        .Where(row => row.Value is not null && !(row.Expires <= now))
        .Select(row => $"{Convert.ToHexString(row.Key.Span)} until {row.Expires:O}: "
            + Encoding.Latin1.GetString(row.Value!.Value.Span));

    private KvViewRow[] UserRows() =>
        [.. standby.Rows.Values.Where(static row => !row.Key.Span.StartsWith("kvctl/standby/"u8))];

    private ViewTruth? TruthOf(long step) => primary.Truths.GetValueOrDefault(_sent[step].Sent.Cursor!);

    private void Judge(long step, ViewTruth truth, KvViewRow[] rows, DateTimeOffset now)
    {
        JudgedCount++;
        string[] expected = [.. Describe(truth.Rows.Select(row => StepWriter.ValueOf(row, now)), now)];
        string[] actual = [.. Describe(rows, now)];
        Require(
            expected.SequenceEqual(actual),
            $"lacks {expected.Except(actual).FirstOrDefault()} "
                + $"and has {actual.Except(expected).FirstOrDefault()} after step {step}");
        Require(
            truth.Rows.All(row => row.Sequence == 0
                || _sent[step].Sequences.GetValueOrDefault(row.Key.ToByteArray()) >= row.Sequence + sequenceAdvance),
            $"has a sequence that is not ahead of the primary's at step {step}");
    }

    private void Require(bool holds, string what)
    {
        if (!holds)
        {
            problem($"the standby {what}");
        }
    }
}
