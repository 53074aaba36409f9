using System.CommandLine;
using Kv.Ctl.Playground;
using Kv.Ctl.Text;
using Kv.Os;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class PlaygroundCommand
{
    /// <summary>How kvserver ends when the cluster has removed its store, or taken it for lost.</summary>
    private const int RefusedByCluster = 6;

    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);

    public static Command Build(CommandRunner runner)
    {
        var stores = new Option<int?>("--stores")
        {
            Description = "The number of stores: 1, or an odd number up to 9 (default: as in the directory, else 3).",
            HelpName = "n",
            CustomParser = result => CommandArguments.Parse(result, ParseStores),
        };
        var folder = new Option<string>("--data", "-d")
        {
            Description = "The directory for addresses, data and logs. An existing playground resumes.",
            HelpName = "dir",
            DefaultValueFactory = _ => "playground",
        };
        var command = new Command(
            "playground", "Runs a cluster on this machine until Ctrl-C or SIGTERM.") { stores, folder };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            PlatformNeeds.RequireStore("kvctl playground");
            string program = KvServerProgram.Find(
                AppContext.BaseDirectory, context.Environment.Variable(KvServerProgram.Variable));
            using LocalCluster cluster = LocalCluster.Open(
                context.Parsed.GetRequiredValue(folder), context.Parsed.GetValue(stores), program,
                ["--set", "http.api=true"]);
            return await RunAsync(cluster, context.Environment, cancellationToken);
        });
        return command;
    }

    private static async Task<int> RunAsync(
        LocalCluster cluster, CtlEnvironment environment, CancellationToken cancellationToken)
    {
        Exception? failure = null;
        bool lostStore = false;
        try
        {
            TimeProvider clock = TimeProvider.System;
            long start = clock.GetTimestamp();
            cluster.Start();
            InitResponse founded = await cluster.FoundAsync([], ReadyTimeout, cancellationToken);
            await cluster.WaitReadyAsync(ReadyTimeout, cancellationToken);
            await PrintReadyAsync(cluster, founded, clock.GetElapsedTime(start), environment);
            lostStore = await WatchAsync(cluster, environment, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // Asked to stop: that is how a playground ends.
        }
        catch (Exception cause)
        {
            failure = cause;
        }

        await StopAsync(cluster, environment);
        if (failure is not null)
        {
            throw CtlFailures.Explain(failure);
        }

        return lostStore ? ExitCode.Failure : ExitCode.Success;
    }

    private static async Task PrintReadyAsync(
        LocalCluster cluster, InitResponse founded, TimeSpan time, CtlEnvironment environment)
    {
        TextWriter output = environment.Output;
        string seeds = string.Join(',', cluster.Seeds);
        string how = cluster.IsNew ? "bootstrapped" : "resumed";
        await output.WriteLineAsync(
            $"cluster {new Base.ClusterId(founded.ClusterId)} {how}: {cluster.Stores.Count} stores up in "
                + $"{DurationText.Format(time)}, data in {cluster.Folder}");
        foreach (LocalStoreProcess store in cluster.Stores)
        {
            ulong id = founded.Stores.FirstOrDefault(one => one.ClientAddress == store.Addresses.Client)?.Id ?? 0;
            await output.WriteLineAsync(
                $"  {store.Name}  id {id}  client {store.Addresses.Client}  peer {store.Addresses.Peer}  "
                + $"http://{store.Addresses.Http}/status  process {store.ProcessId}  log {store.LogPath}");
        }

        ProcessCalls system = ThisSystem.Processes;
        string api = $"http://{cluster.Stores[0].Addresses.Http}/v1";
        string stop = system.HasSignals ? $"Ctrl-C or kill {Environment.ProcessId}" : "Ctrl-C";
        await output.WriteLineAsync(
            $"""

            dashboard: http://{cluster.Stores[0].Addresses.Http}/dashboard/
            talk to it from another terminal:
              {system.ExportCommand(GlobalOptions.SeedsVariable, seeds)}
              kvctl put greeting hello
              kvctl get greeting
              kvctl cluster status
            by HTTP:
              {system.ExportCommand("KVAPI", api)}
              curl {(system.HasSignals ? "$KVAPI" : api)}/keys/greeting
            from C#:
              await using KvClient client = await KvClient.ConnectAsync("{cluster.Seeds[0]}");
            from a .NET host with AddKvClient("Kv"):
              {system.ExportCommand("ConnectionStrings__Kv", seeds)}
            stop it with {stop}; the same command resumes with the same data
            """);
        await output.FlushAsync(CancellationToken.None);
    }

    /// <summary>Says when a store ends by itself; returns, true, when all have.</summary>
    private static async Task<bool> WatchAsync(
        LocalCluster cluster, CtlEnvironment environment, CancellationToken cancellationToken)
    {
        bool lost = false;
        var watched = cluster.Stores.ToDictionary(store => store.WaitForExitAsync(cancellationToken));
        try
        {
            while (watched.Count > 0)
            {
                Task ended = await Task.WhenAny(watched.Keys);
                cancellationToken.ThrowIfCancellationRequested();
                watched.Remove(ended, out LocalStoreProcess? store);
                lost = true;
                string next = store!.ExitCode == RefusedByCluster
                    ? "the cluster rejected it"
                    : "run the playground again to start it";
                await environment.Error.WriteLineAsync(
                    $"kvctl: {store.Name} exited with code {store.ExitCode}: "
                        + $"{MessageText.OneLine(store.LastLogLine())} (whole log: {store.LogPath}); {next}");
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return lost;
        }

        return lost;
    }

    private static async Task StopAsync(LocalCluster cluster, CtlEnvironment environment)
    {
        if (cluster.Stores.All(static store => store.ProcessId == 0))
        {
            // The start was refused.
            return;
        }

        IReadOnlyList<LocalStoreProcess> running = await cluster.StopAsync(LocalCluster.StopTimeout);
        if (running.Count == 0)
        {
            await environment.Output.WriteLineAsync($"stopped; data stays in {cluster.Folder}");
            return;
        }

        string names = string.Join(
            ", ", running.Select(store => $"{store.Name} (process {store.ProcessId}, log {store.LogPath})"));
        throw CtlException.Failure(
            $"still running {LocalCluster.StopTimeout.TotalSeconds:0} s after SIGTERM: {names}; end them with kill "
                + "-9, acknowledged writes are safe");
    }

    private static int? ParseStores(string text) =>
        CommandArguments.Number(text, 1, 9) is var count && count % 2 == 1
            ? count
            : throw new FormatException($"'{text}' is not a valid number of stores; use 1 or an odd number up to 9");
}
