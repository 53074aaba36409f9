using System.Collections.Concurrent;
using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Data;
using Kv.Ctl.Text;
using Kv.Ctl.Transfer;
using Kv.Engine.Files;
using Kv.Protocol.V1;

namespace Kv.Ctl.Backup;

/// <summary>
/// Copies a running cluster into a folder, several regions at a time, each in a file of its own. A copy of one moment
/// that was interrupted begins anew, since nobody keeps that moment for it; one by regions goes on. One run each.
/// </summary>
internal sealed class BackupRunner(
    IKvData data, KvAdmin admin, BackupOptions options, TransferCounters counters, TextWriter messages)
{
    /// <summary>
    /// How often the same range is copied from its beginning: a view is lost when all stores that have it restart.
    /// </summary>
    private const int AttemptsMax = 5;

    /// <summary>Rows wait for the rate limit when they have so many bytes together.</summary>
    private const int BytesPerWait = 64 * 1024;

    /// <summary>How often a copy by regions notes what is finished.</summary>
    private static readonly TimeSpan KeepInterval = TimeSpan.FromSeconds(10);

    private readonly TimeProvider _clock = TimeProvider.System;
    private readonly RateLimit _rate = new(options.BytesPerSecond, TimeProvider.System);
    private readonly Lock _lock = new();
    private readonly List<BackupRegion> _finished = [];
    private int _nextNumber;
    private long _keptAt;

    /// <exception cref="CtlException">The folder holds something else, or the cluster is half restored.</exception>
    public async Task<BackupManifest> RunAsync(CancellationToken cancellationToken)
    {
        BackupManifest? left = BackupFolder.FindUnfinished(options.Folder);
        await RestoreMark.RequireNoneAsync(data.Client, cancellationToken);
        BackupManifest manifest = GoOn(left, await DescribeAsync(cancellationToken));
        _finished.AddRange(manifest.Regions);
        _nextNumber = _finished.Select(static region => region.Number + 1).DefaultIfEmpty(0).Max();
        _keptAt = _clock.GetTimestamp();
        using var writer = BackupWriter.Begin(new PosixFileSystem(), options.Folder, manifest);
        try
        {
            await Parallel.ForEachAsync(
                await PlanAsync(cancellationToken),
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

        manifest = With(manifest, _finished);
        writer.Finish(manifest);
        return manifest;
    }

    private static BackupManifest With(BackupManifest manifest, IEnumerable<BackupRegion> regions) => manifest with
    {
        Regions = [.. regions.OrderBy(static region => region.Start, KeyOrder.Instance)],
    };

    private async Task<BackupManifest> DescribeAsync(CancellationToken cancellationToken)
    {
        ConfigShowResponse settings = await admin.ConfigShowAsync(history: false, cancellationToken);
        counters.SetEnd((long)(await admin.RegionsAsync(cancellationToken))
            .Where(static region => !region.System).Aggregate(0UL, static (sum, region) => sum + region.Bytes));
        ClusterStatusResponse status = await admin.ClusterStatusAsync(cancellationToken);
        AccessPolicy? policy =
            status.PolicyVersion == 0 ? null : (await admin.GetPolicyAsync(new(), cancellationToken)).Policy;
        return new BackupManifest
        {
            Id = Guid.NewGuid(),
            ClusterId = status.ClusterId,
            Access = policy is null ? null : Access.PolicyFile.Write(policy),
            IsClosed = policy?.Mode == AccessMode.On,
            Time = _clock.GetUtcNow(),
            IsOneMoment = !options.IsPerRegion,
            Settings = settings.Values.Where(static value => value.Set)
                .ToDictionary(static value => value.Name, static value => value.Value),
            Rules = (await admin.GetRulesAsync(check: false, cancellationToken)).Rules,
            Regions = [],
        };
    }

    private BackupManifest GoOn(BackupManifest? left, BackupManifest now)
    {
        if (left is null)
        {
            return now;
        }

        if (left.ClusterId != now.ClusterId)
        {
            throw CtlException.Failure(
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
    private async Task<IReadOnlyList<ScanRange>> PlanAsync(CancellationToken cancellationToken)
    {
        if (!options.IsPerRegion)
        {
            return [ScanRange.All];
        }

        IReadOnlyList<byte[]> starts = await data.RegionStartsAsync(cancellationToken);
        var ranges = new List<ScanRange>();
        byte[] next = [];
        foreach (BackupRegion region in _finished)
        {
            ranges.AddRange(ExportRunner.Cut(new ScanRange(next, region.Start), starts));
            if (region.End.Length == 0)
            {
                return ranges;
            }

            next = region.End;
        }

        ranges.AddRange(ExportRunner.Cut(new ScanRange(next, End: null), starts));
        return ranges;
    }

    private async Task CopyAsync(
        ScanRange range, BackupWriter writer, BackupManifest manifest, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            var begun = new ConcurrentBag<int>();
            var copied = new ConcurrentBag<BackupRegion>();
            try
            {
                await using KvView view = await data.Client.OpenViewAsync(
                    new KvRange(range.Start, range.End), new KvViewOptions { PerRegion = options.IsPerRegion },
                    cancellationToken);
                await Parallel.ForEachAsync(
                    view.Regions,
                    new ParallelOptions
                    {
                        MaxDegreeOfParallelism = options.Concurrency,
                        CancellationToken = cancellationToken,
                    },
                    async (region, token) =>
                    {
                        int number = Interlocked.Increment(ref _nextNumber) - 1;
                        begun.Add(number);
                        copied.Add(await CopyAsync(view, region, number, writer, token));
                    });
                Note(copied, writer, manifest);
                return;
            }
            catch (KvViewLostException cause) when (attempt < AttemptsMax)
            {
                writer.Remove(begun);
                Tell($"{cause.Message}; copying the region again");
            }
        }
    }

    private async Task<BackupRegion> CopyAsync(
        KvView view, KvViewRegion region, int number, BackupWriter writer, CancellationToken cancellationToken)
    {
        using RegionFileWriter file = writer.Open(new BackupRegion
        {
            Number = number,
            Start = region.Range.Start.Memory.ToArray(),
            End = region.Range.End.Memory.ToArray(),
            Revision = region.Revision,
            Time = region.RegionTime,
        });
        long waiting = 0;
        await foreach (KvViewRow row in view.ReadRowsAsync(region.Range, cancellationToken))
        {
            file.Add(row);
            counters.AddRow(RowCodec.BytesOf(row));
            waiting += RowCodec.BytesOf(row);
            if (waiting >= BytesPerWait)
            {
                counters.MoveTo(counters.Bytes);
                await _rate.TakeAsync(waiting, cancellationToken);
                waiting = 0;
            }
        }

        return file.Finish();
    }

    private void Note(IEnumerable<BackupRegion> copied, BackupWriter writer, BackupManifest manifest)
    {
        lock (_lock)
        {
            _finished.AddRange(copied);
            if (options.IsPerRegion && _clock.GetElapsedTime(_keptAt) >= KeepInterval)
            {
                writer.Keep(With(manifest, _finished));
                _keptAt = _clock.GetTimestamp();
            }
        }
    }

    private void Tell(string message)
    {
        lock (_lock)
        {
            messages.WriteLine(CtlFailures.OneLine(message));
        }
    }
}
