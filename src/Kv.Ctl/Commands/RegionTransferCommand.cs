using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

internal static class RegionTransferCommand
{
    public static Command Build(CommandRunner runner)
    {
        var command = new Command("transfer-leader", "Transfers a region's leadership to another store.");
        Func<ParseResult, TransferLeaderRequest> request = RegionChangeOptions.Transfer(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(await AskAsync(admin, request(context.Parsed), cancellationToken));
            return ExitCode.Success;
        });
        return command;
    }

    public static async Task<Report> AskAsync(
        KvAdmin admin, TransferLeaderRequest wish, CancellationToken cancellationToken) =>
        AdminReports.Transferred(
            wish.RegionId, await admin.TransferLeaderAsync(wish, cancellationToken), isDone: !wish.DryRun);
}
