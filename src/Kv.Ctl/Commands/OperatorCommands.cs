using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>What placement has begun with regions, by itself or because it was asked to.</summary>
internal static class OperatorCommands
{
    public static Command Build(CommandRunner runner) =>
        new("operator", "Lists, starts and cancels operators: placement's tasks, each of which changes one region.")
        {
            BuildList(runner), BuildShow(runner), OperatorAddCommands.Build(runner), BuildCancel(runner),
        };

    private static Command BuildList(CommandRunner runner)
    {
        var ended = new Option<bool>("--ended") { Description = "Lists finished operators instead, newest first." };
        var command = new Command("list", "Lists the operators in progress.") { ended };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            bool isEnded = context.Parsed.GetValue(ended);
            await using KvAdmin admin = context.OpenAdministration();
            OperatorListResponse answer = await admin.OperatorListAsync(isEnded, cancellationToken);
            context.Print(isEnded
                ? AdminReports.EndedOperators(answer.Operators)
                : AdminReports.OpenOperators(answer.Operators));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildShow(CommandRunner runner)
    {
        Argument<ulong> id = Id();
        var command = new Command("show", "Shows a running or finished operator with its steps.") { id };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ulong wanted = context.Parsed.GetRequiredValue(id);
            await using KvAdmin admin = context.OpenAdministration();

            // In this order one that ends meanwhile is found as well.
            OperatorStatus found = await FindAsync(admin, wanted, ended: false, cancellationToken)
                ?? await FindAsync(admin, wanted, ended: true, cancellationToken)
                ?? throw CtlException.Failure(
                    $"operator {wanted} is neither in progress nor recently finished; 'kvctl operator list' and 'kvctl "
                        + "operator list --ended' list them");
            context.Print(AdminReports.Operator(found));
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<OperatorStatus?> FindAsync(
        KvAdmin admin, ulong id, bool ended, CancellationToken cancellationToken) =>
        (await admin.OperatorListAsync(ended, cancellationToken)).Operators.FirstOrDefault(status => status.Id == id);

    private static Command BuildCancel(CommandRunner runner)
    {
        Argument<ulong> id = Id();
        Option<bool> dryRun = CommandArguments.DryRun("Shows the operator, and cancels nothing.");
        var command = new Command("cancel", "Cancels an operator. Finished steps are not undone.")
        {
            id, dryRun,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new CancelOperatorRequest
            {
                OperatorId = context.Parsed.GetRequiredValue(id),
                DryRun = context.Parsed.GetValue(dryRun),
            };
            await using KvAdmin admin = context.OpenAdministration();
            CancelOperatorResponse answer = await admin.CancelOperatorAsync(request, cancellationToken);
            context.Print(AdminReports.Cancelled(answer.Operator, isDone: !request.DryRun));
            return ExitCode.Success;
        });
        return command;
    }

    private static Argument<ulong> Id() => CommandArguments.Id("operator", "The operator's id.");
}
