using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Core;

namespace Kv.Rpc.Client;

/// <summary>
/// What a call says that ended without an answer: Grpc.Net.Client names the exceptions it met, people want to know what
/// is wrong with which address.
/// </summary>
internal static class TransportFailure
{
    private const string Failed = "the connection failed";

    /// <summary>
    /// The failure in our words, with its cause as inner exception; unchanged when the other side itself has ended the
    /// call.
    /// </summary>
    public static RpcException Describe(
        RpcException failure, Uri address, TimeSpan? timeout, bool isHandshakeUnanswered = false)
    {
        // Both sides have a timer for the deadline, and either may be first. The second text is Grpc.AspNetCore's.
        if (failure.StatusCode == StatusCode.DeadlineExceeded && failure.Status.Detail is "" or "Deadline Exceeded")
        {
            string late = timeout is { } time ? $"the call did not end within {time.TotalMilliseconds:0} ms"
                : "the call did not end in time";
            return Make(StatusCode.DeadlineExceeded, late, failure.Status.DebugException ?? failure);
        }

        if (failure.Status.DebugException is not { } cause)
        {
            return failure;
        }

        for (Exception? e = cause; e is not null; e = e.InnerException)
        {
            if (e is HttpProtocolException protocol && IsStreamReset(protocol))
            {
                string reset = $"{address.Authority} ended the call with HTTP/2 error 0x{protocol.ErrorCode:x}";
                return Make(FromHttp2Error(protocol.ErrorCode), reset, cause);
            }

            // The handler's timeout for a connection comes as a cancellation, though the caller has cancelled nothing.
            if (e is TimeoutException && failure.StatusCode == StatusCode.Cancelled)
            {
                string silent = $"{address.Authority}: cannot connect: no response in time";
                var unsent = new HttpRequestException(HttpRequestError.ConnectionError, silent, cause);
                return Make(StatusCode.Unavailable, silent, unsent);
            }
        }

        bool isTls = address.Scheme == Uri.UriSchemeHttps;
        string? what = cause switch
        {
            _ when failure.StatusCode is StatusCode.Cancelled or StatusCode.DeadlineExceeded => null,
            HttpRequestException { HttpRequestError: HttpRequestError.ConfigurationLimitExceeded } => null,
            _ when !isTls && IsToldToUseTls(cause) => "it speaks TLS alone",
            HttpRequestException { InnerException: AuthenticationException } => "cannot speak TLS with it",
            HttpRequestException { HttpRequestError: HttpRequestError.VersionNegotiationError } =>
                "it does not speak HTTP/2",
            HttpRequestException
            {
                HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError,
            }
                or SocketException => "cannot connect",
            // A server refuses a certificate after the handshake: what is met first then is a matter of luck.
            HttpRequestException or IOException or ObjectDisposedException when isHandshakeUnanswered =>
                "the connection failed, as it does when a server wants a client's certificate that it trusts, or when "
                    + "a client calls a store's peer port instead of its client port",
            HttpRequestException or IOException or OperationCanceledException or ObjectDisposedException => Failed,
            _ => null,
        };

        // Whether a call hears the code with which a server turns plain text away is a matter of luck, too.
        string hint = what == Failed && !isTls ? " (as when a server ends, or speaks TLS alone)" : "";
        string detail = $"{address.Authority}: {what}: {cause.GetBaseException().Message}{hint}";
        return what is null ? failure : Make(StatusCode.Unavailable, detail, cause);
    }

    private static bool IsToldToUseTls(Exception cause)
    {
        const int InadequateSecurity = 0xc;
        for (Exception? e = cause; e is not null; e = e.InnerException)
        {
            if (e is HttpProtocolException { ErrorCode: InadequateSecurity })
            {
                return true;
            }
        }

        return false;
    }

    private static RpcException Make(StatusCode code, string detail, Exception cause) =>
        new(new Status(code, detail, cause), $"{code}: {detail}");

    private static StatusCode FromHttp2Error(long errorCode) => errorCode switch
    {
        0x7 => StatusCode.Unavailable,
        0x8 => StatusCode.Cancelled,
        0xb => StatusCode.ResourceExhausted,
        0xc => StatusCode.PermissionDenied,
        _ => StatusCode.Internal,
    };

    /// <summary>One exception type stands for a reset of the call, whose code counts, and for the end of the whole
    /// connection (GOAWAY, unanswered ping), which is UNAVAILABLE whatever its code. Only the text tells them apart, as
    /// resource text or as resource name.</summary>
    private static bool IsStreamReset(HttpProtocolException failure) =>
        failure.Message.Contains("stream", StringComparison.OrdinalIgnoreCase);
}
