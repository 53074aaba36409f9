using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>
/// Begins changes of regions without waiting for their end, as <c>region …</c> does. What only looks is the same there.
/// </summary>
internal static class OperatorAddCommands
{
    public static Command Build(CommandRunner runner) =>
        new("add", "Starts a change of a region and returns at once; 'operator list' shows its progress.")
        {
            Build(
                runner, "transfer-leader", "Transfers a region's leadership to another store.",
                RegionChangeOptions.Transfer, static request => new AddOperatorRequest { TransferLeader = request }),
            BuildChange(
                runner, "move-peer", "Moves a region's replica from one store to another.",
                RegionChangeOptions.MovePeer),
            BuildChange(
                runner, "add-peer", "Adds a voting replica, which is a learner until it has caught up.",
                RegionChangeOptions.OnePeer(PeerChangeKind.AddVoter)),
            BuildChange(
                runner, "remove-peer", "Removes a replica. A leader transfers its leadership first.",
                RegionChangeOptions.OnePeer(PeerChangeKind.Remove)),
            Build(
                runner, "split", "Splits a region into several.", RegionChangeOptions.Split,
                static request => new AddOperatorRequest { SplitRegion = request }),
            Build(
                runner, "merge",
                "Merges a region into a neighbour, after moving its replicas to the neighbour's stores.",
                RegionChangeOptions.Merge, static request => new AddOperatorRequest { MergeRegions = request }),
        };

    private static Command BuildChange(
        CommandRunner runner,
        string name,
        string description,
        Func<Command, Func<ParseResult, ChangePeersRequest>> options) =>
        Build(runner, name, description, options, static request => new AddOperatorRequest { ChangePeers = request });

    private static Command Build<TRequest>(
        CommandRunner runner,
        string name,
        string description,
        Func<Command, Func<ParseResult, TRequest>> options,
        Func<TRequest, AddOperatorRequest> wish)
    {
        var command = new Command(name, description);
        Func<ParseResult, TRequest> request = options(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            AddOperatorRequest whole = wish(request(context.Parsed));
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(whole switch
            {
                { TransferLeader: { DryRun: true } look } =>
                    await RegionTransferCommand.AskAsync(admin, look, cancellationToken),
                { ChangePeers: { DryRun: true } look } =>
                    await RegionPeersCommands.AskAsync(admin, look, cancellationToken),
                { SplitRegion: { DryRun: true } look } =>
                    await RegionSplitCommand.AskAsync(context, look, scatter: false, cancellationToken),
                { MergeRegions: { DryRun: true } look } =>
                    await RegionMergeCommand.AskAsync(admin, look, cancellationToken),
                _ => await AddAsync(admin, whole, cancellationToken),
            });
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<Report> AddAsync(
        KvAdmin admin, AddOperatorRequest wish, CancellationToken cancellationToken) => AdminReports.Begun(
            (await SentOnce.AnswerAsync(admin.AddOperatorAsync(wish, cancellationToken))).Operator);
}
