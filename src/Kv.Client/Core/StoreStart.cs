namespace Kv.Client.Core;

/// <summary>
/// Lets operations wait for the start of an embedded store, so that they throw the cause of a failed start and not a
/// timeout.
/// </summary>
internal static class StoreStart
{
    public static bool IsAwaited(KvClient client) => client.Options.StoreStarted is { IsCompletedSuccessfully: false };

    public static async ValueTask ThenRunAsync(
        KvClient client, ClientOperation operation, CancellationToken cancellationToken)
    {
        await WaitAsync(client, cancellationToken).ConfigureAwait(false);
        await client.RunAsync(operation, cancellationToken).ConfigureAwait(false);
    }

    /// <exception cref="InvalidOperationException">The store did not start.</exception>
    public static async Task WaitAsync(KvClient client, CancellationToken cancellationToken)
    {
        if (client.Options.StoreStarted is not { IsCompletedSuccessfully: false } start)
        {
            return;
        }

        await start.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        client.RequireUsable(cancellationToken);
        if (!start.IsCompletedSuccessfully)
        {
            Exception? cause = start.Exception?.InnerException;
            throw cause is null ? KvUnavailableException.Closed() : new InvalidOperationException(cause.Message, cause);
        }
    }
}
