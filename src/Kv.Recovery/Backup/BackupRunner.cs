using System.Collections.Concurrent;
using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Recovery.Data;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>
/// Copies a running cluster into a folder, several regions at a time, each in a file of its own. A copy of one moment
/// that was interrupted begins anew, since nobody keeps that moment for it; one by regions goes on. One run each.
/// </summary>
internal sealed class BackupRunner(
    IKvData data, BackupOptions options, TransferCounters counters, TextWriter messages, TimeProvider clock)
{
    /// <summary>
    /// How often the same range is copied from its beginning: a view is lost when all stores that have it restart.
    /// </summary>
    private const int AttemptsMax = 5;

    /// <summary>How often a copy by regions notes what is finished.</summary>
    private static readonly TimeSpan KeepInterval = TimeSpan.FromSeconds(10);

    private readonly RateLimit _rate = new(options.BytesPerSecond, clock);
    private readonly Lock _lock = new();
    private readonly List<BackupRegion> _finished = [];
    private int _nextNumber;
    private long _keptAt;
    private DateTimeOffset _openedAt;

    /// <param name="described">What the manifest says beside the regions and the base.</param>
    /// <param name="cancellationToken">Ends the backup.</param>
    /// <exception cref="RecoveryException">The folder holds something else.</exception>
    public async Task<BackupManifest> RunAsync(BackupManifest described, CancellationToken cancellationToken)
    {
        BackupManifest manifest = GoOn(
            BackupFolder.FindUnfinished(options.Folder),
            described with { IsOneMoment = !options.IsPerRegion, Base = BaseOf(described) });
        _finished.AddRange(manifest.Regions);
        _nextNumber = _finished.Select(static region => region.Number + 1).DefaultIfEmpty(0).Max();
        _keptAt = clock.GetTimestamp();
        using var writer = BackupWriter.Begin(new BackupFileSystem(), options.Folder, manifest);
        try
        {
            await Parallel.ForEachAsync(
                await PlanAsync(manifest.Range ?? KvRange.All, cancellationToken),
                new ParallelOptions
                {
                    MaxDegreeOfParallelism = options.Concurrency,
                    CancellationToken = cancellationToken,
                },
                async (range, token) => await CopyAsync(range, writer, manifest, token));
        }
        catch when (options.IsPerRegion)
        {
            writer.Keep(With(manifest, _finished));
            throw;
        }
        catch when (manifest.Range is not null)
        {
            writer.Discard();
            throw;
        }

        manifest = With(manifest, _finished) with { Time = options.IsPerRegion ? manifest.Time : _openedAt };
        if (options.Verify is { } verify)
        {
            await verify(
                FinishedBackup.BeforeItsManifest(new ReadOnlyFileSystem(), options.Folder, manifest, options.Base));
        }

        writer.Finish(manifest);
        return manifest;
    }

    private static BackupManifest With(BackupManifest manifest, IEnumerable<BackupRegion> regions) => manifest with
    {
        Regions = [.. regions.OrderBy(static region => region.Start, KeyOrder.Instance)],
    };

    private BackupBase? BaseOf(BackupManifest described)
    {
        if (options.Base is not { } full)
        {
            return null;
        }

        if (full.Manifest.ClusterId != described.ClusterId)
        {
            throw RecoveryException.Failure(
                $"{full.Folder} is a backup of cluster {new ClusterId(full.Manifest.ClusterId)}, and this is cluster "
                    + $"{new ClusterId(described.ClusterId)}; take a full backup first");
        }

        string path = Path.GetRelativePath(RealPath.Of(options.Folder), RealPath.Of(full.Folder));

        // Every system reads a path with slashes.
        return new BackupBase(full.Manifest.Id, full.Manifest.Checksum, path.Replace(Path.DirectorySeparatorChar, '/'));
    }

    private BackupManifest GoOn(BackupManifest? left, BackupManifest now)
    {
        if (left is null)
        {
            return now;
        }

        if (left.ClusterId != now.ClusterId)
        {
            throw RecoveryException.Failure(
                $"{options.Folder} holds an unfinished backup of another cluster, {new ClusterId(left.ClusterId)}; "
                    + "name another directory");
        }

        if (left.IsOneMoment || now.IsOneMoment)
        {
            Tell($"{options.Folder} holds an unfinished backup; starting again");
            return now;
        }

        Tell(
            $"resuming the backup in {options.Folder}: {QuantityText.Of(left.Regions.Count, "region", "regions")} "
                + "finished already");
        return now with { Id = left.Id, Time = left.Time, Regions = left.Regions };
    }

    /// <summary>The ranges to copy, each from a view of its own.</summary>
    private async Task<IReadOnlyList<ScanRange>> PlanAsync(KvRange all, CancellationToken cancellationToken)
    {
        if (!options.IsPerRegion)
        {
            return [new ScanRange(all.Start.Memory.ToArray(), all.End.IsEmpty ? null : all.End.Memory.ToArray())];
        }

        IReadOnlyList<byte[]> starts = await data.RegionStartsAsync(cancellationToken);
        var ranges = new List<ScanRange>();
        byte[] next = [];
        foreach (BackupRegion region in _finished)
        {
            ranges.AddRange(new ScanRange(next, region.Start).SplitAt(starts));
            if (region.End.Length == 0)
            {
                return ranges;
            }

            next = region.End;
        }

        ranges.AddRange(new ScanRange(next, End: null).SplitAt(starts));
        return ranges;
    }

    private async Task CopyAsync(
        ScanRange range, BackupWriter writer, BackupManifest manifest, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            var begun = new ConcurrentBag<int>();
            await using ProgressingView open = await ProgressingView.OpenAsync(
                data.Client, new KvRange(range.Start, range.End), options.IsPerRegion, counters, clock,
                cancellationToken);

            // Not before the view is open: a restore point holds no write that was made after its time.
            DateTimeOffset openedAt = clock.GetUtcNow();
            try
            {
                Note(await CopyAsync(open.View, writer, begun, cancellationToken), openedAt, writer, manifest);
                return;
            }
            catch (ObjectDisposedException cause) when (open.HasStalled)
            {
                throw ProgressingView.Stalled(cause);
            }
            catch (KvViewLostException cause) when (attempt < AttemptsMax)
            {
                writer.Remove(begun);
                Tell($"{cause.Message}; copying the region again");
            }
        }
    }

    private async Task<IEnumerable<BackupRegion>> CopyAsync(
        KvView view, BackupWriter writer, ConcurrentBag<int> begun, CancellationToken cancellationToken)
    {
        var copier = new RegionCopier(writer, options.Base, options.Unchanged, _rate, counters);
        var copied = new ConcurrentBag<BackupRegion>();
        await Parallel.ForEachAsync(
            view.Regions,
            new ParallelOptions { MaxDegreeOfParallelism = options.Concurrency, CancellationToken = cancellationToken },
            async (region, token) =>
            {
                int number = Interlocked.Increment(ref _nextNumber) - 1;
                begun.Add(number);
                copied.Add(await copier.CopyAsync(view, region, number, token));
            });
        return copied;
    }

    private void Note(
        IEnumerable<BackupRegion> copied, DateTimeOffset openedAt, BackupWriter writer, BackupManifest manifest)
    {
        lock (_lock)
        {
            _finished.AddRange(copied);
            _openedAt = openedAt;
            if (options.IsPerRegion && clock.GetElapsedTime(_keptAt) >= KeepInterval)
            {
                writer.Keep(With(manifest, _finished));
                _keptAt = clock.GetTimestamp();
            }
        }
    }

    private void Tell(string message)
    {
        lock (_lock)
        {
            messages.WriteLine(MessageText.OneLine(message));
        }
    }
}
