using System.CommandLine;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class RegionScatterCommand
{
    public static Command Build(CommandRunner runner)
    {
        var command = new Command(
            "scatter",
            "Spreads the leaders and replicas of a key range, or of all regions, evenly over the stores. Returns when "
                + "the moves have started.");
        var range = new RangeOptions();
        range.AddTo(command);
        Option<bool> dryRun = CommandArguments.DryRun("Counts the regions that would be spread, and changes nothing.");
        command.Options.Add(dryRun);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ScanRange wanted = range.Range(context.Parsed);
            if (wanted.IsEmpty)
            {
                throw CtlException.Usage("the range is empty: its start and end are the same");
            }

            var request = new ScatterRegionsRequest
            {
                StartKey = ByteString.CopyFrom(wanted.Start),
                EndKey = ByteString.CopyFrom(wanted.End ?? []),
                DryRun = context.Parsed.GetValue(dryRun),
            };
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(AdminReports.Scattered(
                await SentOnce.AnswerAsync(admin.ScatterRegionsAsync(request, cancellationToken)),
                isDone: !request.DryRun));
            return ExitCode.Success;
        });
        return command;
    }
}
