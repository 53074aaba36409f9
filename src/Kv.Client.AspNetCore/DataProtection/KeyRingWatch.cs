using System.Security.Cryptography;
using Kv.Client.Core;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.AspNetCore.DataProtection;

/// <summary>
/// Reloads the key ring when it changes. ASP.NET Core caches it for a day, and instances that start together each
/// create a first key. Without the watch, one of them could reject the cookies of another for that day.
/// </summary>
internal sealed class KeyRingWatch(KeyRingRepository repository, WatchedKeys keys, IDataProtectionProvider protection)
    : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var work = new BackgroundWork(repository.Client, "key ring", repository.Prefix);
        try
        {
            await work.RetryAsync(() =>
                WatchAsync(work, stoppingToken), IsRetried, stoppingToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is KvException or NotSupportedException or InvalidOperationException)
        {
            // The cause is logged, and the application goes on with the daily reload.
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
                keys.ExpireCache();

                // The first use of an expired key ring only starts the reload. It should not be a user's request.
                protection.CreateProtector(nameof(KeyRingWatch)).Protect([]);
            }

            work.Report(cause: null);
        }
    }
}
