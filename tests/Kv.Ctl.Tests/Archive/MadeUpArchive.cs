using System.Text;
using Google.Protobuf;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Protocol.Watching;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;
using Kv.Recovery.Text;

namespace Kv.Ctl.Tests.Archive;

/// <summary>A real directory of steps and restore points, and the rows that a cluster had at each step.</summary>
internal sealed class MadeUpArchive : IDisposable
{
    private static readonly DateTimeOffset Start = new(2026, 1, 5, 14, 0, 0, TimeSpan.Zero);

    private readonly BackupFileSystem _files = new();
    private readonly SortedDictionary<string, string> _rows = new(StringComparer.Ordinal);
    private TimelineId _timeline = new(Number: 1, Archive: 7);
    private long _number;
    private ulong _ticks;

    public MadeUpArchive()
    {
        Directory = new ArchiveDirectory(_files, new ReadOnlyFileSystem(), Folder);
        Directory.Lock().Dispose();
    }

    public string Folder { get; } = System.IO.Directory.CreateTempSubdirectory("kvctl-archive-").FullName;

    public ArchiveDirectory Directory { get; }

    public ArchiveOptions Options { get; set; } =
        new() { Clock = TimeProvider.System, Process = "test", Log = static _ => { }, BlockBytes = 40, MergeCount = 4 };

    /// <summary>How far the service's clock is ahead of the regions' time.</summary>
    public TimeSpan ClockLead { get; set; }

    /// <summary>Whether the service is down between its steps.</summary>
    public bool IsDown { get; set; }

    /// <summary>When the keys that are written expire, after the regions' time; null = never.</summary>
    public TimeSpan? Ttl { get; set; }

    /// <summary>As 'kvctl scan' prints them.</summary>
    public string Rows => string.Concat(_rows.Select(static row => $"{row.Key}\t{row.Value}\n"));

    public string[] StepFiles => [.. Directory.ListSteps().Select(Directory.PathOf)];

    private DateTimeOffset RegionTime => Start.AddSeconds(_ticks);

    /// <summary>Returns its time. A change is 'key=value', 'key' for a delete, or 'start..end' for a range.</summary>
    public string Step(params string[] changes)
    {
        (_ticks, _number) = (_ticks + 1, _number + 1);
        List<ClearedRange> clears = [];
        foreach (string[] bounds in changes.Select(static one => one.Split("..")).Where(static one => one.Length == 2))
        {
            var keys = new KeyInterval(ByteString.CopyFromUtf8(bounds[0]), ByteString.CopyFromUtf8(bounds[1]));
            clears.Add(new ClearedRange(_number, keys));
            _rows.Keys.Where(key => keys.Contains(ByteString.CopyFromUtf8(key))).ToList()
                .ForEach(key => _rows.Remove(key));
        }

        var name = new StepName(_timeline, _number, _number);
        using StepFileWriter file = Directory.Begin(name, Options);
        foreach (string[] pair in changes.Where(static one => !one.Contains("..")).Select(static one => one.Split('=')))
        {
            _rows.Remove(pair[0]);
            if (pair is [var key, var value])
            {
                _rows[key] = value;
            }

            KvViewRow row = RowOf(pair[0], pair.ElementAtOrDefault(1)) with { Expires = RegionTime + Ttl };
            file.Add(new StepRow(_number, row));
        }

        var step = new ArchivedStep(_number, RegionTime + ClockLead, RegionTime, TimeSpan.FromSeconds(_ticks))
        {
            FollowsDowntime = IsDown,
        };
        file.Finish(
            new StepSummary(name, ClusterId: 9, (ulong)_number - 1, (ulong)_number, [step], clears),
            [RevisionMap.Zero.With(KeyInterval.All, _ticks)]);
        Assert.True(Directory.TryAppend(file, name, step.Time));
        return TimeText.FormatExact(step.Time);
    }

    /// <summary>Takes a restore point of the present rows, and the step that gives it its place.</summary>
    /// <param name="moreKey">A key that only the point has, and that sorts last; null = none.</param>
    /// <param name="delay">How long after a whole second the point is taken.</param>
    public string Point(string? moreKey = null, TimeSpan delay = default)
    {
        _ticks++;
        DateTimeOffset time = RegionTime + delay;
        string folder = Path.Combine(Folder, $"kv-{RegionTime:yyyyMMdd'T'HHmmss}Z");
        BackupManifest manifest = ClusterDescription.Empty() with { ClusterId = 9, Time = time };
        using (var writer = BackupWriter.Begin(_files, folder, manifest))
        {
            using RegionFileWriter file = writer.Open(
                new BackupRegion { Number = 0, Start = [], End = [], Revision = _ticks, Time = time });
            _rows.Select(static row => RowOf(row.Key, row.Value)).Concat(moreKey is null ? [] : [RowOf(moreKey, "1")])
                .ToList().ForEach(file.Add);
            writer.Finish(manifest with { Regions = [file.Finish()] });
        }

        Step();
        return folder;
    }

    /// <summary>The cluster has lost all its rows.</summary>
    public void BeginTimeline()
    {
        Directory.End(_timeline);
        (_timeline, _number) = (_timeline with { Number = _timeline.Number + 1 }, 0);
        _rows.Clear();
        Step();
    }

    public void Review() => new ArchiveKeeper(Directory, Directory.ReadBackups, Options).Review(static () => true);

    public void Dispose() => System.IO.Directory.Delete(Folder, recursive: true);

    private static KvViewRow RowOf(string key, string? value) => value is null
        ? new KvViewRow { Key = Encoding.UTF8.GetBytes(key) }
        : new KvViewRow { Key = Encoding.UTF8.GetBytes(key), Value = Encoding.UTF8.GetBytes(value), Revision = 1 };
}
