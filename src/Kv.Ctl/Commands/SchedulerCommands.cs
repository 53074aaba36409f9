using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>What placement does by itself, part by part.</summary>
internal static class SchedulerCommands
{
    public static Command Build(CommandRunner runner) =>
        new("scheduler", "Lists and pauses schedulers: the parts of placement that repair, balance, split and merge.")
        {
            BuildList(runner),
            BuildPause(
                runner, "pause", "Pauses a scheduler. Its running operators continue.",
                isResume: false),
            BuildPause(runner, "resume", "Resumes a paused scheduler.", isResume: true),
            BuildConfig(runner),
        };

    public static Argument<string> Name() => new("scheduler")
    {
        Description = "The scheduler's name; see 'scheduler list'.",
    };

    private static Command BuildList(CommandRunner runner)
    {
        var command = new Command("list", "Lists the schedulers with their purpose and current activity.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(AdminReports.Schedulers((await admin.SchedulerListAsync(cancellationToken)).Schedulers));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildPause(CommandRunner runner, string verb, string description, bool isResume)
    {
        Argument<string> name = Name();
        Option<bool> dryRun = CommandArguments.DryRun("Shows the scheduler, and changes nothing.");
        var command = new Command(verb, description) { name, dryRun };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new PauseSchedulerRequest
            {
                Name = context.Parsed.GetRequiredValue(name),
                Resume = isResume,
                DryRun = context.Parsed.GetValue(dryRun),
            };
            await using KvAdmin admin = context.OpenAdministration();
            PauseSchedulerResponse answer = await admin.PauseSchedulerAsync(request, cancellationToken);
            context.Print(AdminReports.SchedulerChanged(answer.Scheduler, isDone: !request.DryRun));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildConfig(CommandRunner runner)
    {
        Argument<string> name = Name();
        var command = new Command("config", "Shows the settings that govern a scheduler; 'config set' changes them.")
        {
            name,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            string wanted = context.Parsed.GetRequiredValue(name);
            await using KvAdmin admin = context.OpenAdministration();
            SchedulerListResponse all = await admin.SchedulerListAsync(cancellationToken);
            SchedulerStatus scheduler = all.Schedulers.FirstOrDefault(status => status.Name == wanted)
                ?? throw CtlException.Failure(
                    $"there is no scheduler '{wanted}'; there are "
                        + string.Join(", ", all.Schedulers.Select(static status => status.Name)));
            ConfigShowResponse config = await admin.ConfigShowAsync(history: false, cancellationToken);
            context.Print(AdminReports.SchedulerSettings(
                scheduler, config.Values.Where(value => scheduler.Settings.Contains(value.Name))));
            return ExitCode.Success;
        });
        return command;
    }
}
