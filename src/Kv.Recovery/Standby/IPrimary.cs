using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>What a standby needs of its primary. The simulator has its own implementation.</summary>
internal interface IPrimary
{
    RowLimits Limits { get; }

    WriteSwitch Modes { get; }

    /// <summary>Watches all keys without values, with touches. Throws when the watch stalls.</summary>
    /// <param name="from">Null = from now.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    IAsyncEnumerable<KvChanges> WatchAsync(KvCursor? from, CancellationToken cancellationToken);

    /// <summary>The cluster that has taken its writes; 0 = none. It needs no administrator, and pauses no writer.
    /// </summary>
    Task<ulong> FindSuccessorAsync(CancellationToken cancellationToken);

    /// <summary>Opens a view of all keys, and reports each pause of writers, also of an attempt that fails.</summary>
    Task<PrimaryView> OpenViewAsync(
        StandbyView? standby, Action<TimeSpan> onPause, CancellationToken cancellationToken);
}

/// <summary>An open view of the primary.</summary>
internal sealed record PrimaryView(ViewReader Reader, Func<ValueTask> Close) : IAsyncDisposable
{
    /// <summary>The cluster that has taken the primary's writes; 0 = none. The first region learns that first.
    /// </summary>
    public static ulong SuccessorOf(ViewReader view) => view.Parts[0].Opened.WriteMode?.PrimaryClusterId ?? 0;

    public ValueTask DisposeAsync() => Close();
}
