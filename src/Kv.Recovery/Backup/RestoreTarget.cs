using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>Makes an empty cluster ready for the rows of a backup. Each step may be repeated.</summary>
internal sealed class RestoreTarget(IKvData data, KvAdmin admin, BackupManifest manifest, TextWriter messages)
{
    /// <summary>New regions in one order: placement refuses more.</summary>
    private const int SplitKeysMax = 64;

    private const int SplitAttemptsMax = 10;

    private static readonly TimeSpan SplitPause = TimeSpan.FromSeconds(1);

    /// <exception cref="RecoveryException">It holds a value or a sequence.</exception>
    public async Task RequireEmptyAsync(CancellationToken cancellationToken)
    {
        await using KvView view = await data.Client.OpenViewAsync(
            KvRange.All, new KvViewOptions { PerRegion = true }, cancellationToken);
        await foreach (KvViewRow row in view.ReadRowsAsync(cancellationToken: cancellationToken))
        {
            if (!RestoreMark.IsOwn(row.Key))
            {
                throw RecoveryException.Failure(
                    $"the cluster holds {(row.Value is null ? "a sequence" : "data")}, such as key "
                        + $"{ByteText.Format(row.Key.Span)}; a backup can only be restored into an empty cluster");
            }
        }
    }

    public ulong ChooseRevision(DateTimeOffset now) =>
        RaisedRevisions.Choose(now, manifest.Regions.Max(static region => region.Revision));

    public async Task PrepareAsync(ulong revision, CancellationToken cancellationToken)
    {
        await RaisedRevisions.RaiseAsync(admin, revision, cancellationToken);
        await SetSettingsAsync(cancellationToken);
        await SplitAsync(cancellationToken);
    }

    // Another version may not know a setting, and other stores other labels: that must not cost the data.
    private async Task SetSettingsAsync(CancellationToken cancellationToken)
    {
        foreach ((string name, string value) in manifest.Settings)
        {
            try
            {
                await admin.ConfigSetAsync(new ConfigSetRequest { Name = name, Value = value }, cancellationToken);
            }
            catch (KvException cause) when (cause is not KvUnavailableException)
            {
                await messages.WriteLineAsync(
                    MessageText.OneLine($"setting {name} = {value} was not restored: {cause.Message}"));
            }
        }

        if (!manifest.Rules.Equals(new Rules()))
        {
            await admin.SetRulesAsync(new SetRulesRequest { Rules = manifest.Rules }, cancellationToken);
        }
    }

    /// <summary>
    /// Cuts regions where they were cut, and has placement spread them while they are empty and quick to move. A split
    /// is sent once: when its answer was lost, the next look shows what became of it.
    /// </summary>
    private async Task SplitAsync(CancellationToken cancellationToken)
    {
        bool isChanged = false;
        for (int attempt = 1; await FindSplitAsync(cancellationToken) is { } wish; attempt++)
        {
            try
            {
                await admin.SplitRegionAsync(wish, cancellationToken);
                isChanged = true;
                attempt = 0;
            }
            catch (KvException) when (attempt < SplitAttemptsMax)
            {
                await Task.Delay(SplitPause, cancellationToken);
            }
        }

        if (!isChanged)
        {
            return;
        }

        try
        {
            await admin.ScatterRegionsAsync(new ScatterRegionsRequest(), cancellationToken);
        }
        catch (KvException)
        {
            // Placement spreads them by itself, later and with their data.
        }
    }

    /// <summary>The next keys to cut one region at; null = all regions begin where they began.</summary>
    private async Task<SplitRegionRequest?> FindSplitAsync(CancellationToken cancellationToken)
    {
        byte[][] starts = [.. await data.RegionStartsAsync(cancellationToken)];

        // A key that is no start has a negative place, the same for all that lie in one region.
        IGrouping<int, byte[]>? keys = manifest.Regions.Select(static region => region.Start)
            .GroupBy(key => Array.BinarySearch(starts, key, KeyOrder.Instance))
            .FirstOrDefault(static group => group.Key < 0);
        return keys is null
            ? null
            : new SplitRegionRequest
            {
                SplitKeys = { keys.Take(SplitKeysMax).Select(static key => ByteString.CopyFrom(key)) },
            };
    }
}
