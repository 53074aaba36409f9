using Microsoft.Extensions.Logging;

namespace Kv.Store.Snapshots;

/// <summary>Log events of snapshots, with stable ids.</summary>
internal static partial class SnapshotLog
{
    [LoggerMessage(2101, LogLevel.Information, "region {Region}: snapshot at {Index}, {Bytes} bytes, is sent to {To}")]
    public static partial void Sending(ILogger logger, ulong region, ulong index, long bytes, ulong to);

    [LoggerMessage(2108, LogLevel.Information, "region {Region}: store {To} takes no snapshot of it now: {Reason}")]
    public static partial void Refused(ILogger logger, ulong region, ulong to, string reason);

    [LoggerMessage(2102, LogLevel.Information, "region {Region}: store {To} holds the snapshot at {Index}")]
    public static partial void Sent(ILogger logger, ulong region, ulong to, ulong index);

    [LoggerMessage(2103, LogLevel.Warning, "region {Region}: no snapshot for store {To}: {Reason}")]
    public static partial void SendFailed(ILogger logger, ulong region, ulong to, string reason);

    [LoggerMessage(2104, LogLevel.Warning, "region {Region}: the snapshot from store {From} is aborted: {Reason}")]
    public static partial void ReceiveFailed(ILogger logger, ulong region, ulong from, string reason);

    [LoggerMessage(2105, LogLevel.Information, "region {Region}: installed the snapshot at {Index} from store {From}")]
    public static partial void Installed(ILogger logger, ulong region, ulong index, ulong from);

    [LoggerMessage(2106, LogLevel.Information, "region {Region}: finished the install of its snapshot at {Index}")]
    public static partial void Finished(ILogger logger, ulong region, ulong index);

    [LoggerMessage(
        2107, LogLevel.Error, "region {Region}: the install of its snapshot at {Index} cannot be finished: {Reason}")]
    public static partial void Unfinished(ILogger logger, ulong region, ulong index, string reason);
}
