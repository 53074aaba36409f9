using Kv.Client.Admin;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Commands;

/// <summary>The cluster of --seeds, for the commands that may write to it while it is read-only.</summary>
internal sealed class StandbyConnection(IKvData data, KvAdmin admin) : IAsyncDisposable
{
    /// <summary>A change of the cluster's role outlasts an election.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public IKvData Data => data;

    public KvAdmin Admin => admin;

    public IStandby Standby { get; } = new ClusterStandby(data, admin, TimeProvider.System);

    public static Task<StandbyConnection> OpenAsync(CommandContext context, CancellationToken cancellationToken) =>
        OpenAsync(context, Patience, cancellationToken);

    public static async Task<StandbyConnection> OpenAsync(
        CommandContext context, TimeSpan patience, CancellationToken cancellationToken)
    {
        context = context.AtAnySite();
        context = context with { Connection = context.Connection with { IsStandbyService = true } };
        IKvData data = await context.OpenDataAsync(patience, cancellationToken);
        return new StandbyConnection(data, context.OpenAdministration(patience));
    }

    public async ValueTask DisposeAsync()
    {
        await admin.DisposeAsync();
        await data.DisposeAsync();
    }
}
