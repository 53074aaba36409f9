using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Commands that change which stores hold a region.</summary>
internal static class RegionPeersCommands
{
    /// <summary>Placement gives changes of peers up after ten minutes.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(11);

    public static IEnumerable<Command> Build(CommandRunner runner) =>
    [
        Build(
            runner, "add-peer", "Adds a voting replica, which is a learner until it has caught up.",
            RegionChangeOptions.OnePeer(PeerChangeKind.AddVoter)),
        Build(
            runner, "add-learner", "Adds a learner: a replica that does not vote.",
            RegionChangeOptions.OnePeer(PeerChangeKind.AddLearner)),
        Build(
            runner, "promote", "Makes a learner a voter, once it has caught up.",
            RegionChangeOptions.OnePeer(PeerChangeKind.Promote)),
        Build(
            runner, "remove-peer", "Removes a replica. A leader transfers its leadership first.",
            RegionChangeOptions.OnePeer(PeerChangeKind.Remove)),
        Build(
            runner, "move-peer", "Moves a region's replica from one store to another.",
            RegionChangeOptions.MovePeer),
        Build(
            runner, "change-peers", "Adds voting replicas, then removes others, one at a time.",
            RegionChangeOptions.ManyPeers),
    ];

    public static async Task<Report> AskAsync(
        KvAdmin admin, ChangePeersRequest wish, CancellationToken cancellationToken) =>
        AdminReports.PeersChanged(
            await SentOnce.AnswerAsync(admin.ChangePeersAsync(wish, cancellationToken)), isDone: !wish.DryRun);

    private static Command Build(
        CommandRunner runner,
        string name,
        string description,
        Func<Command, Func<ParseResult, ChangePeersRequest>> options)
    {
        var command = new Command(name, $"{description} Waits up to 11m.");
        Func<ParseResult, ChangePeersRequest> request = options(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration(Patience);
            context.Print(await AskAsync(admin, request(context.Parsed), cancellationToken));
            return ExitCode.Success;
        });
        return command;
    }
}
