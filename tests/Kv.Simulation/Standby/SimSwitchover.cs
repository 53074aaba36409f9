// Owns an operator who switches over while the clients keep writing. The command is killed, gets a rival, and is undone
// at random. Afterwards the primary must stay what the standby has become (Read-only law, Switchover law).
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Recovery;
using Kv.Recovery.Standby;

namespace Kv.Simulation.Standby;

internal sealed class SimSwitchover(
    SimPrimary primary, ModelStandby standby, StandbyBook book, SimFollowers followers,
    Func<StandbyOptions> newProcess, DeterministicRandom random, Action<string> problem)
{
    /// <summary>About ten seconds.</summary>
    private const int FollowLooksMax = 100;

    private static readonly string[] ExpectedFailures =
        ["taken the standby over", "promoted", "has settled", "writable again", "has given its writes"];

    private StandbyRole? Role => StandbyRecords.Parse<StandbyRole>(StandbyKeys.Role, standby.Find(StandbyKeys.Role));

    public async Task RunAsync(CancellationToken end)
    {
        for (int left = random.Next(0, 5); left > 0 && Role is not null; left--)
        {
            var kill = CancellationTokenSource.CreateLinkedTokenSource(end);
            _ = RunCommandAsync(undoes: Role.Switchover is not null && random.Chance(0.6), kill.Token);
            await PauseAsync(1 << random.Next(6, 12), end);
            if (random.Chance(0.6))
            {
                kill.Cancel();
            }
        }

        while (Role is not null)
        {
            await RunCommandAsync(undoes: false, end);
            await PauseAsync(300, end);
        }

        // The writers, and the commands that were replaced, have their chance to do harm.
        await PauseAsync(5_000, end);
        await newProcess().RetryAsync(() => JudgeAsync(end), end);
        await JudgeFollowersAsync(end);
        await newProcess().RetryAsync(
            () => primary.Modes.ChangeAsync(_ => Task.FromResult(StoredMode.Writable), end), end);
    }

    private Task PauseAsync(int msMax, CancellationToken end) =>
        newProcess().PauseAsync(TimeSpan.FromMilliseconds(random.Next(1, msMax)), end);

    private async Task RunCommandAsync(bool undoes, CancellationToken kill)
    {
        try
        {
            var switchover = new Switchover(primary, standby, newProcess());
            await (undoes ? switchover.UndoAsync(kill)
                : Role!.Phase == StandbyPhase.Promoted ? new Promotion(standby, newProcess()).RunAsync(at: null, kill)
                : switchover.RunAsync(kill));
        }
        catch (Exception cause)
        {
            if (cause is not (KvException or OperationCanceledException or ObjectDisposedException
                    or RecoveryException { InnerException: KvException })
                && !(cause is RecoveryException && ExpectedFailures.Any(cause.Message.Contains)))
            {
                problem($"a switchover has failed: {cause}");
            }
        }
    }

    private async Task JudgeFollowersAsync(CancellationToken end)
    {
        followers.Calm();
        for (int look = 0; look < FollowLooksMax && !followers.HaveMoved; look++)
        {
            await PauseAsync(200, end);
        }

        followers.Stop();
        while (followers.OpenCount > 0)
        {
            await PauseAsync(200, end);
        }

        followers.Judge();
    }

    private async Task JudgeAsync(CancellationToken end)
    {
        await using PrimaryView view = await primary.OpenViewAsync(standby: null, _ => { }, end);
        List<ViewRow> rows = [];
        await foreach ((_, ViewRow row) in view.Reader.ReadRangeAsync(KvRange.All, sequences: true, end))
        {
            rows.Add(row);
        }

        book.JudgeOldPrimary(rows, ViewReader.TimeOf(view.Reader.Parts.Max(part => part.RegionTime)));
        if (view.Reader.Parts.Any(part => part.Opened.WriteMode?.Kind != WriteModeKind.Demoted)
            || standby.Mode.Kind != WriteModeKind.Writable)
        {
            problem("after the switchover, the standby is not the only writable site");
        }

        if (primary.ViewsWithLateIntents > 0)
        {
            problem("a transaction could still commit on the read-only primary");
        }

        foreach (ViewRow row in rows.Where(row => row.LeaseMs > 0 && Protocol.LockMarks.HasMark(row.Value.Span)))
        {
            if (standby.Leases.GetValueOrDefault(row.Key.ToByteArray()).TotalMilliseconds < row.LeaseMs)
            {
                problem($"the lock {row.Key.ToStringUtf8()} is held at the old site, and free at the new one");
            }
        }
    }
}
