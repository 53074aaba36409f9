using Microsoft.Extensions.Logging;

namespace Kv.Server.Ports;

internal static partial class PortLog
{
    [LoggerMessage(EventId = 7001, Level = LogLevel.Error, Message = "rpc {Method}: the handler failed")]
    public static partial void HandlerFailed(ILogger logger, string method, Exception exception);

    [LoggerMessage(EventId = 7003, Level = LogLevel.Debug, Message = "rpc connection from {Peer} closed: {Reason}")]
    public static partial void ConnectionRefused(ILogger logger, string? peer, string reason);

    [LoggerMessage(EventId = 7005, Level = LogLevel.Warning, Message =
        "a connection from {Caller} was rejected: its certificate {Reason}")]
    public static partial void CertificateRefused(ILogger logger, string? caller, string reason);

    [LoggerMessage(EventId = 7004, Level = LogLevel.Warning, Message =
        "the {Port} port is at its limit of {Max} connections: more are closed at once, {Count} so far")]
    public static partial void PortIsFull(ILogger logger, string port, int max, long count);
}
