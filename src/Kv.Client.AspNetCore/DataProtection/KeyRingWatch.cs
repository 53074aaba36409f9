using System.Security.Cryptography;
using Kv.Client.Core;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.AspNetCore.DataProtection;

/// <summary>
/// Reloads the key ring when it changes. ASP.NET Core caches it for a day, and instances that start together each
/// create a first key. Without the watch, one of them could reject the cookies of another for that day.
/// </summary>
internal sealed class KeyRingWatch(KeyRingRepository repository, ReloadableKeyRing keyRing) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var work = new BackgroundWork(repository.Client, "key ring", repository.Prefix);
        keyRing.IsWatched = true;
        try
        {
            await work.RetryAsync(() =>
                WatchAsync(work, stoppingToken), IsRetried, stoppingToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is KvException or InvalidOperationException)
        {
            // The cause is logged, and the application goes on with the daily reload.
        }
        finally
        {
            keyRing.IsWatched = false;
        }
    }

    private static bool IsRetried(Exception cause) => cause is CryptographicException || BackgroundWork.MayPass(cause);

    private async Task WatchAsync(BackgroundWork work, CancellationToken stop)
    {
        var options = new KvWatchOptions { KeysOnly = true };
        await foreach (KvChanges changes in
            repository.Client.WatchAsync(KvRange.Prefix(repository.Prefix), options, stop).ConfigureAwait(false))
        {
            if (changes.Count > 0)
            {
                await repository.RefreshAsync(stop).ConfigureAwait(false);

                // The reload blocks, so it has a thread of its own.
                await Task.Factory.StartNew(Reload, stop, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                    .WaitAsync(stop).ConfigureAwait(false);
            }

            work.Report(cause: null);
        }
    }

    private void Reload()
    {
        try
        {
            keyRing.Reload();
        }
        catch (Exception cause) when (cause is not KvException)
        {
            // Key encryptors and resolvers are the application's, and may throw anything.
            throw new CryptographicException($"the key ring could not be loaded: {cause.Message}", cause);
        }
    }
}
