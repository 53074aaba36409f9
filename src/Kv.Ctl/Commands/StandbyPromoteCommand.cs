using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Ctl.Standby;
using Kv.Ctl.Text;

namespace Kv.Ctl.Commands;

/// <summary>kvctl standby promote.</summary>
internal static class StandbyPromoteCommand
{
    /// <summary>A promotion outlasts an election of the standby.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public static Command Build(CommandRunner runner)
    {
        var primary = new PrimaryOptions(
            isRequired: false,
            "For a planned switchover: first copies the last changes of this primary, whose writers have stopped.");
        Option<DateTimeOffset?> at =
            PointOptions.At("Applies no change after this time, such as 2027-01-05T14:07:31Z.");
        var yes = new Option<bool>(
            "--yes")
        { Description = "Confirms that the cluster permanently stops following its primary." };
        var command = new Command(
            "promote", "Makes the standby an ordinary cluster. If it is interrupted, run it again.") { at, yes };
        primary.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            DateTimeOffset? time = context.Parsed.GetValue(at);
            if (time is not null && primary.IsGiven(context))
            {
                throw CtlException.Usage(
                    "--at leaves changes out, and --primary copies all of them; give one of the two");
            }

            await using IKvData data = await context.OpenDataAsync(Patience, cancellationToken);
            await using KvAdmin admin = context.OpenAdministration(Patience);
            var standby = new ClusterStandby(data, admin, TimeProvider.System);
            StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
            RequirePast(time);
            Promotion.RequirePossible(state, time);
            if (!context.Parsed.GetValue(yes))
            {
                throw CtlException.Usage(
                    $"{Outlook(state, time, primary.IsGiven(context))}, and a promoted cluster does not follow the "
                        + "primary any more; add --yes");
            }

            // It changes nothing, but needs the right admin, which must not turn out to be missing half-way.
            await standby.RaiseRevisionsAsync(revision: 1, cancellationToken);
            StandbyOptions options = StandbyCommands.OptionsOf(context);
            await StandbyCommands.ResumablyAsync(PromoteAsync, cancellationToken);
            return ExitCode.Success;

            async Task PromoteAsync()
            {
                if (primary.IsGiven(context))
                {
                    await using IKvData source = await primary.OpenAsync(context, cancellationToken);
                    await new Switchover(new ClusterPrimary(source.Client), standby, options)
                        .SendLastChangesAsync(cancellationToken);
                }

                DateTimeOffset moment = await new Promotion(standby, options).RunAsync(time, cancellationToken);
                context.Print(StandbyReports.Promoted(moment));
            }
        });
        return command;
    }

    /// <summary>A local time that was taken for UTC would include the mistake that it should precede.</summary>
    private static void RequirePast(DateTimeOffset? time)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        if (time > now && time != DateTimeOffset.MaxValue)
        {
            throw CtlException.Usage(
                $"--at {TimeText.Format(time.Value)} is in the future: it is {TimeText.Format(now)} now");
        }
    }

    private static string Outlook(StandbyState state, DateTimeOffset? time, bool hasPrimary)
    {
        string received = $"the standby has the primary's state up to {TimeText.Format(state.ReceivedAt!.Value)}";
        if (hasPrimary || (time ?? state.Role.At) is not { } at || at >= state.ReceivedAt)
        {
            return received;
        }

        string reason = time is null ? ", as an interrupted promotion was told" : "";
        return $"{received}, but all changes after {TimeText.Format(at)} will be discarded{reason}";
    }
}
