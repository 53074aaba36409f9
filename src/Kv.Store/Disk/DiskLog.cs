using Kv.Protocol.Raft.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Store.Disk;

/// <summary>Log events about room on the disk, with stable ids.</summary>
internal static partial class DiskLog
{
    public static void Changed(ILogger logger, DiskPicture disk)
    {
        switch (disk.State)
        {
            case DiskState.Full:
                Full(logger, disk.FreeBytes, disk.FullBytes);
                break;
            case DiskState.Crowded:
                Crowded(logger, disk.FreeBytes);
                break;
            case DiskState.Roomy:
            default:
                Roomy(logger, disk.FreeBytes);
                break;
        }
    }

    [LoggerMessage(
        2030, LogLevel.Error,
        "the disk is full: {Free} bytes are free and {Needed} are needed; reads and deletes continue, other writes are "
            + "rejected until space is freed")]
    private static partial void Full(ILogger logger, long free, long needed);

    [LoggerMessage(2031, LogLevel.Warning, "the disk is low on space, {Free} bytes are free: peers are moved away")]
    private static partial void Crowded(ILogger logger, long free);

    [LoggerMessage(2032, LogLevel.Information, "the disk has enough space again: {Free} bytes are free")]
    private static partial void Roomy(ILogger logger, long free);
}
