using System.Net;
using System.Net.Sockets;
using Kv.Os;

namespace Kv.Rpc.Client;

/// <summary>
/// Connects to the first address of a host that answers. The attempts overlap, as in RFC 8305, so an address that drops
/// packets delays the next one only briefly.
/// </summary>
public static class HostDialer
{
    private static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The machines that a name stands for. One machine may have an address of each family, so this counts the
    /// addresses of the family that has most. A name that cannot be resolved counts as one.
    /// </summary>
    public static async Task<int> CountMachinesAsync(string host, TimeSpan timeout, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = await FindAddressesAsync(host, timeout, cancellationToken).ConfigureAwait(false);
        return addresses.Distinct().CountBy(static one => one.AddressFamily)
            .Select(static family => family.Value).DefaultIfEmpty(1).Max();
    }

    /// <summary>Empty for a name that cannot be resolved in time.</summary>
    public static async Task<IPAddress[]> FindAddressesAsync(
        string host, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await ResolveAsync(host, cancellationToken).WaitAsync(timeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or ArgumentException or TimeoutException
            or OperationCanceledException)
        {
            // The attempt to connect reports it.
            return [];
        }
    }

    /// <param name="host">A name or an address.</param>
    /// <param name="port">The port.</param>
    /// <param name="machine">See <see cref="GrpcChannelOptions.Machine"/>.</param>
    /// <param name="cancellationToken">Ends all attempts.</param>
    internal static async Task<Socket> ConnectAsync(
        string host, int port, int machine, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = await ResolveAsync(host, cancellationToken).ConfigureAwait(false);
        IPEndPoint[] points = [.. Order(addresses, machine).Select(address => new IPEndPoint(address, port))];
        return await ConnectAsync(points, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Begins each family at the machine. DNS may shuffle its answers, so they are sorted first.</summary>
    internal static IEnumerable<IPAddress> Order(IPAddress[] addresses, int machine)
    {
        foreach (IEnumerable<IPAddress> family in addresses.Distinct().GroupBy(static one => one.AddressFamily))
        {
            IPAddress[] sorted = [.. family.OrderBy(static one => one.ToString(), StringComparer.Ordinal)];
            for (int i = 0; i < sorted.Length; i++)
            {
                yield return sorted[(machine + i) % sorted.Length];
            }
        }
    }

    /// <summary>Throws the failure of the last attempt if none succeeds.</summary>
    internal static async Task<Socket> ConnectAsync(
        IReadOnlyList<IPEndPoint> points, CancellationToken cancellationToken)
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
            ThisSystem.Sockets.ReportRefusalAtOnce(socket);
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
