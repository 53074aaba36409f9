using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Commands that change what a store may hold and lead; placement acts on it afterwards.</summary>
internal static class StoreChangeCommands
{
    private const int PeerMovesMax = 10_000;

    private const string Preset = "default";

    public static IEnumerable<Command> Build(CommandRunner runner) =>
        [BuildLabel(runner), BuildLimit(runner), BuildEvictLeaders(runner), BuildDrain(runner), BuildRemove(runner)];

    private static Command BuildLabel(CommandRunner runner)
    {
        Argument<KeyValuePair<string, string>[]> labels = LabelArguments.Argument();
        var command = new Command("label", "Sets and removes a store's labels, which 'placement rules' use.");
        AttachChange(runner, command, (parsed, request) =>
        {
            foreach ((string name, string value) in parsed.GetRequiredValue(labels))
            {
                request.Labels.Add(name, value);
            }
        });
        command.Arguments.Add(labels);
        return command;
    }

    private static Command BuildLimit(CommandRunner runner)
    {
        var moves = new Option<uint>("--peer-moves")
        {
            Description = $"The maximum number of concurrent replica moves; '{Preset}': placement.peerMovesMax.",
            HelpName = $"n|{Preset}",
            Required = true,
            CustomParser = result => CommandArguments.Parse(result, ParseMoves),
        };
        var command = new Command("limit", "Limits the concurrent replica moves to and from a store.") { moves };
        AttachChange(runner, command, (parsed, request) => request.PeerMovesMax = parsed.GetRequiredValue(moves));
        return command;
    }

    private static Command BuildEvictLeaders(CommandRunner runner)
    {
        var undo = new Option<bool>("--undo") { Description = "Lets the store lead regions again." };
        var command = new Command("evict-leaders",
            "Moves all leaders off a store. The store keeps its replicas.") { undo };
        AttachChange(runner, command, (parsed, request) => request.LeadersEvicted = !parsed.GetValue(undo));
        return command;
    }

    private static Command BuildDrain(CommandRunner runner)
    {
        var undo = new Option<bool>("--undo") { Description = "Cancels the drain." };
        Option<bool> wait = Polling.Option("Waits until the store holds no replicas");
        Option<bool> dryRun = DryRun();
        var command = new Command(
            "drain",
            "Moves all replicas off a store, so that it can be removed. 'store list' shows the progress.")
        {
            undo, dryRun, wait,
        };
        IdInput store = IdInput.Store(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new DrainStoreRequest
            {
                StoreId = store.Of(context.Parsed),
                Undo = context.Parsed.GetValue(undo),
                DryRun = context.Parsed.GetValue(dryRun),
            };
            await using KvAdmin admin = context.OpenAdministration();
            StoreStatus status = (await admin.DrainStoreAsync(request, cancellationToken)).Store;
            bool waits = context.Parsed.GetValue(wait) && request is { DryRun: false, Undo: false };
            status = waits ? await WaitForDrainAsync(context, admin, request.StoreId, cancellationToken) : status;
            context.Print(AdminReports.StoreChanged(status, isDone: !request.DryRun));
            return !waits || status.Drain is { PeersLeft: 0 } ? ExitCode.Success
                : throw CtlException.Failure(status.Drain switch
                {
                    null => $"the drain of store {request.StoreId} was undone",
                    { Blocked.Length: > 0 } drain => $"the drain is blocked, and stays requested: {drain.Blocked}",
                    _ => "the drain did not finish within --timeout, and continues",
                });
        });
        return command;
    }

    /// <summary>Ends when the drain is done, undone, or blocked for longer than an election explains.</summary>
    private static Task<StoreStatus> WaitForDrainAsync(
        CommandContext context, KvAdmin admin, ulong store, CancellationToken cancellationToken)
    {
        const int BlockedPollsMax = 40;
        int blockedPolls = 0;
        bool isComplete = false;
        return Polling.UntilAsync(context, waits: true, AskAsync, IsFinal, cancellationToken);

        async Task<StoreStatus> AskAsync()
        {
            ClusterStatusResponse status = await admin.ClusterStatusAsync(cancellationToken);
            isComplete = status.Complete;
            return status.Stores.FirstOrDefault(one => one.Store.Id == store)
                ?? throw CtlException.Failure($"store {store} was removed meanwhile");
        }

        bool IsFinal(StoreStatus status)
        {
            blockedPolls = status.Drain is { Blocked.Length: > 0 } ? blockedPolls + 1 : 0;
            return isComplete && (status.Drain is null or { PeersLeft: 0 } || blockedPolls >= BlockedPollsMax);
        }
    }

    private static Command BuildRemove(CommandRunner runner)
    {
        Option<bool> dryRun = DryRun();
        var command = new Command(
            "remove",
            "Removes a store from the cluster permanently. Drain the store first.")
        {
            dryRun,
        };
        IdInput store = IdInput.Store(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new RemoveStoreRequest
            {
                StoreId = store.Of(context.Parsed),
                DryRun = context.Parsed.GetValue(dryRun),
            };
            await using KvAdmin admin = context.OpenAdministration();
            RemoveStoreResponse answer = await admin.RemoveStoreAsync(request, cancellationToken);
            context.Print(AdminReports.StoreChanged(answer.Store, isDone: !request.DryRun));
            context.Warn(
                "Python, HTTP and gRPC clients reach only their seeds, as does any client when it starts. If this "
                    + "store is one, give them a DNS name, a load balancer or new seeds");
            return ExitCode.Success;
        });
        return command;
    }

    private static void AttachChange(
        CommandRunner runner, Command command, Action<ParseResult, ChangeStoreRequest> change)
    {
        IdInput store = IdInput.Store(command);
        Option<bool> dryRun = DryRun();
        command.Options.Add(dryRun);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new ChangeStoreRequest
            {
                StoreId = store.Of(context.Parsed),
                DryRun = context.Parsed.GetValue(dryRun),
            };
            change(context.Parsed, request);
            await using KvAdmin admin = context.OpenAdministration();
            ChangeStoreResponse answer = await admin.ChangeStoreAsync(request, cancellationToken);
            context.Print(AdminReports.StoreChanged(answer.Store, isDone: !request.DryRun));
            return ExitCode.Success;
        });
    }

    private static Option<bool> DryRun() =>
        CommandArguments.DryRun("Checks that the change is possible, and shows the unchanged store.");

    // To the cluster 0 means the preset, which nobody would guess.
    private static uint ParseMoves(string text)
    {
        try
        {
            return text == Preset ? 0 : (uint)CommandArguments.Number(text, 1, PeerMovesMax);
        }
        catch (FormatException cause)
        {
            throw new FormatException($"{cause.Message}, nor '{Preset}'", cause);
        }
    }
}
