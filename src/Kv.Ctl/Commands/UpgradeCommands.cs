using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Keeps a rolling upgrade reversible. The hold is a store label, which earlier releases can record.</summary>
internal static class UpgradeCommands
{
    public static Command Build(CommandRunner runner)
    {
        var status = new Command("status", "Shows whether the upgrade is finalized, and each store's version.");
        runner.Attach(status, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(ReportOf(await admin.ClusterStatusAsync(cancellationToken)));
            return ExitCode.Success;
        });
        return new Command("upgrade",
            "Holds or finalizes a rolling upgrade. Stores can be rolled back until it is finalized.")
        {
            status,
            Build(runner, "hold", "Keeps an upgrade from being finalized. Run it before the first restart.", HoldAsync),
            Build(runner, "finalize", "Ends the hold and activates the new protocol, permanently.", FinalizeAsync),
        };
    }

    private static Command Build(
        CommandRunner runner,
        string name,
        string description,
        Func<CommandContext, KvAdmin, bool, CancellationToken, Task<ClusterStatusResponse>> change)
    {
        Option<bool> dryRun = CommandArguments.DryRun("Checks that the change is possible, and shows the status.");
        var command = new Command(name, description) { dryRun };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            bool isDryRun = context.Parsed.GetValue(dryRun);
            context.Print(ReportOf(await change(context, admin, isDryRun, cancellationToken))
                .Fact("done", "done", Cell.Of(!isDryRun)));
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<ClusterStatusResponse> HoldAsync(
        CommandContext context, KvAdmin admin, bool isDryRun, CancellationToken cancellationToken)
    {
        if (!isDryRun)
        {
            await LabelAsync(admin, await admin.ClusterStatusAsync(cancellationToken), "true", cancellationToken);
        }

        return await admin.ClusterStatusAsync(cancellationToken);
    }

    private static async Task<ClusterStatusResponse> FinalizeAsync(
        CommandContext context, KvAdmin admin, bool isDryRun, CancellationToken cancellationToken)
    {
        ClusterStatusResponse status = await admin.ClusterStatusAsync(cancellationToken);
        if (status.OlderStores.Count > 0)
        {
            throw CtlException.Failure(
                "not all stores run the new version yet, so the hold stays; 'kvctl upgrade status' lists them");
        }

        if (status.Stores.FirstOrDefault(IsEmbeddedHolding) is { } embedded)
        {
            throw CtlException.Failure(
                $"store {embedded.Store.Id} is embedded in an application, which holds the upgrade; deploy the "
                    + $"application with KvStore:FinalizeVersion set to {embedded.Store.Version}");
        }

        if (isDryRun)
        {
            return status;
        }

        await LabelAsync(admin, status, "", cancellationToken);
        status = await Polling.UntilAsync(
            context with { Connection = context.Connection with { IsTimeoutGiven = true } },
            waits: true,
            () => admin.ClusterStatusAsync(cancellationToken).AsTask(),
            static now => now.ProtocolVersion >= now.NewestProtocol,
            cancellationToken);
        return status.ProtocolVersion >= status.NewestProtocol
            ? status
            : throw CtlException.Failure(
                "the hold is ended, but the new protocol is not active yet; see 'kvctl upgrade status'");
    }

    /// <summary>On every store, so that the hold outlives the removal of one. An empty value removes it.</summary>
    private static async Task LabelAsync(
        KvAdmin admin, ClusterStatusResponse status, string value, CancellationToken cancellationToken)
    {
        foreach (StoreStatus store in status.Stores.Where(store => IsHolding(store) != value.Length > 0))
        {
            var request = new ChangeStoreRequest { StoreId = store.Store.Id };
            request.Labels[ProtocolVersion.HoldLabel] = value;
            await admin.ChangeStoreAsync(request, cancellationToken);
        }
    }

    private static bool IsHolding(StoreStatus store) => store.Store.Labels.ContainsKey(ProtocolVersion.HoldLabel);

    private static bool IsEmbeddedHolding(StoreStatus store) =>
        store.Store.Labels.GetValueOrDefault(ProtocolVersion.HoldLabel) == ProtocolVersion.EmbeddedHold;

    private static Report ReportOf(ClusterStatusResponse status)
    {
        var stores = new ReportList(
            "stores", [new("store", "id", IsNumber: true), new("client", "client_address"), new("version", "version")]);
        foreach (StoreInfo store in status.Stores.Select(static one => one.Store))
        {
            stores.Rows.Add([Cell.Id(store.Id), Cell.OfOrNone(store.ClientAddress), Cell.OfOrNone(store.Version)]);
        }

        uint newest = Math.Max(status.NewestProtocol, ProtocolVersion.Newest);
        return new Report()
            .Fact("finalized", "finalized", Cell.Of(status.ProtocolVersion >= newest))
            .Fact("held", "held", Cell.Of(status.Stores.Any(IsHolding)))
            .Fact("active protocol", "protocol_version", Cell.IdOrNone(status.ProtocolVersion))
            .Fact("newest protocol", "newest_protocol", Cell.Id(newest))
            .List(stores);
    }
}
