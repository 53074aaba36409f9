using System.Net;
using System.Net.Sockets;

namespace Kv.Rpc.Client;

/// <summary>
/// Connects to the first address of a host that answers. The attempts overlap, as in RFC 8305, so an address that drops
/// packets delays the next one only briefly.
/// </summary>
internal static class HostDialer
{
    private static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    public static async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = await ResolveAsync(host, cancellationToken).ConfigureAwait(false);
        return await ConnectAsync([.. addresses.Select(address => new IPEndPoint(address, port))], cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Throws the failure of the last attempt if none succeeds.</summary>
    public static async Task<Socket> ConnectAsync(IReadOnlyList<IPEndPoint> points, CancellationToken cancellationToken)
    {
        using var others = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var attempts = new List<Task<Socket>>();
        try
        {
            for (int next = 0; next < points.Count || attempts.Count > 0;)
            {
                if (next < points.Count)
                {
                    attempts.Add(AttemptAsync(points[next++], others.Token));
                }

                Task[] delay = next < points.Count ? [Task.Delay(AttemptDelay, others.Token)] : [];
                Task ended = await Task.WhenAny(attempts.Concat(delay)).ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                if (ended is Task<Socket> attempt && attempts.Remove(attempt)
                    && (attempt.IsCompletedSuccessfully || (attempts.Count == 0 && next == points.Count)))
                {
                    return await attempt.ConfigureAwait(false);
                }
            }

            throw new SocketException((int)SocketError.HostNotFound);
        }
        finally
        {
            await others.CancelAsync().ConfigureAwait(false);
            foreach (Task<Socket> attempt in attempts)
            {
                await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (attempt.IsCompletedSuccessfully)
                {
                    (await attempt.ConfigureAwait(false)).Dispose();
                }
            }
        }
    }

    private static async Task<Socket> AttemptAsync(IPEndPoint point, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(point, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Looks a name up on a thread of its own. The framework does it on the pool, also where it says async, and a
    /// store's pool has few threads: one name that is slow to resolve would hold up what is sent and received.
    /// </summary>
    private static Task<IPAddress[]> ResolveAsync(string name, CancellationToken cancellationToken) =>
        IPAddress.TryParse(name, out IPAddress? address)
            ? Task.FromResult<IPAddress[]>([address])
            : Task.Factory.StartNew(
                () => Dns.GetHostAddresses(name),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default).WaitAsync(cancellationToken);
}
