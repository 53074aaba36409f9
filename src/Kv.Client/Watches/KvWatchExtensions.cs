using Kv.Client.Core;

namespace Kv.Client;

/// <summary>Provides mirrors and the service registry.</summary>
public static class KvWatchExtensions
{
    /// <summary>Copies the keys with a prefix into memory, and keeps following them.</summary>
    /// <param name="client">The client.</param>
    /// <param name="prefix">The key prefix; empty or null = all keys.</param>
    /// <param name="bytesMax">The mirror fails when its keys and values, plus 256 bytes per row, exceed this.</param>
    /// <param name="cancellationToken">Cancels the first copy.</param>
    /// <returns>The mirror, once it holds all rows.</returns>
    /// <exception cref="KvException">The cluster is unavailable, or the rows are too large.</exception>
    public static async Task<KvMirror> MirrorAsync(
        this IKvClient client, KvBytes prefix, long bytesMax = 256 << 20, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return await KvMirror.OpenAsync(client, prefix, bytesMax, "mirror", cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Registers an instance under the key <c>service/address</c>, in place of an earlier one at that address.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="service">The service's key, such as <c>svc/cart</c>.</param>
    /// <param name="address">The instance's address, as host:port.</param>
    /// <param name="timeToLive">The time after its last heartbeat at which the instance expires.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The registration; dispose it to remove the instance.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static async Task<KvRegistration> RegisterAsync(
        this IKvClient client, string service, string address, TimeSpan timeToLive,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(service);
        if (!Admin.AdminCalls.TryParseAddress(address ?? "", out _))
        {
            throw new KvInvalidRequestException(nameof(address), $"'{address}' is not of the form host:port");
        }

        string key = $"{service.TrimEnd('/')}/{address}";

        // With one mark for all attempts, the registration recognizes the copy of its key at another site.
        ulong mark = Core.LockProtocol.DrawMark();
        var options = new KvLockOptions { TimeToLive = timeToLive, Random = () => mark };
        KvLock? lease;
        while ((lease = await client.TryLockAsync(key, options, cancellationToken).ConfigureAwait(false)) is null)
        {
            await client.DeleteAsync(key, cancellationToken).ConfigureAwait(false);
        }

        return new KvRegistration(client, lease, options, ServiceNames.WhyNotDiscoverable(service, address!));
    }
}
