using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Protocol.Watching;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;

namespace Kv.Steps;

/// <summary>
/// An empty restore point, and then a step for each second, in the files that the service's merges leave. The changes
/// go through all keys in turn, and a key is the hash of its number in hexadecimal.
/// </summary>
internal sealed class MadeUpSteps(string folder, DateTimeOffset start, int changesPerStep, int keyCount, int valueBytes)
{
    private const ulong ClusterId = 9;
    private const string RegionStarts = "123456789abcdef";

    private static readonly TimelineId Timeline = new(Number: 1, Archive: 7);

    private readonly BackupFileSystem _files = new();
    private readonly DeterministicRandom _random = new(seed: 1);

    private readonly ArchiveOptions _options =
        new() { Clock = TimeProvider.System, Process = "bench", Log = Console.Error.WriteLine };

    public void Write(int stepCount)
    {
        var directory = new ArchiveDirectory(_files, new ReadOnlyFileSystem(), folder);
        using IDisposable held = directory.Lock();
        WritePoint();
        long stepsPerFile =
            Math.Min(_options.MergeCount, 1 + (_options.MergeBytes / ((long)changesPerStep * valueBytes)));
        WriteFile(directory, new StepName(Timeline, 1, 1));
        for (long first = 2; first <= stepCount + 1; first += stepsPerFile)
        {
            WriteFile(directory, new StepName(Timeline, first, Math.Min(first + stepsPerFile - 1, stepCount + 1)));
        }
    }

    private void WritePoint()
    {
        DateTimeOffset time = start.AddSeconds(1);
        BackupManifest manifest = ClusterDescription.Empty() with { ClusterId = ClusterId, Time = time };
        using var writer = BackupWriter.Begin(_files, Path.Combine(folder, $"kv-{time:yyyyMMdd'T'HHmmss}Z"), manifest);
        byte[][] bounds = [[], .. RegionStarts.Select(static digit => new[] { (byte)digit }), []];
        List<BackupRegion> regions = [];
        for (int i = 0; i < bounds.Length - 1; i++)
        {
            using RegionFileWriter file = writer.Open(
                new BackupRegion { Number = i, Start = bounds[i], End = bounds[i + 1], Revision = 1, Time = time });
            regions.Add(file.Finish());
        }

        writer.Finish(manifest with { Regions = regions });
    }

    private void WriteFile(ArchiveDirectory directory, StepName name)
    {
        ArchivedStep[] steps =
        [
            .. Enumerable.Range((int)name.First, (int)(name.Last - name.First + 1)).Select(number => new ArchivedStep(
                number, start.AddSeconds(number), start.AddSeconds(number), TimeSpan.FromSeconds(number))),
        ];
        using StepFileWriter file = directory.Begin(name, _options);
        IEnumerable<StepRow> rows = steps.Where(static step => step.Number > 1).SelectMany(RowsOf);
        foreach (StepRow row in rows.OrderBy(static one => one.Row.Key.ToArray(), KeyOrder.Instance))
        {
            file.Add(row);
        }

        file.Finish(
            new StepSummary(name, ClusterId, (ulong)name.First - 1, (ulong)name.Last, steps, []),
            steps.Select(static step => RevisionMap.Zero.With(KeyInterval.All, (ulong)step.Number)));
        Invariant.Require(directory.TryAppend(file, name, steps[^1].Time));
    }

    private IEnumerable<StepRow> RowsOf(ArchivedStep step)
    {
        for (int i = 0; i < changesPerStep; i++)
        {
            ulong number = (ulong)((((step.Number - 2) * changesPerStep) + i) % keyCount);
            byte[] value = new byte[valueBytes];
            _random.Fill(value);
            byte[] key = Encoding.ASCII.GetBytes($"{unchecked(number * 0x9E3779B97F4A7C15):x16}");
            yield return new StepRow(
                step.Number, new KvViewRow { Key = key, Value = value, Revision = (ulong)step.Number });
        }
    }
}
