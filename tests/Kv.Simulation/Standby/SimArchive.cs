// Owns the shipped archiver in a simulated world. Its process is killed, and its machine loses power in the middle of
// a write. Meanwhile restore points are taken, and files are merged and removed.
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;
using Kv.Recovery.Standby;
using Kv.Simulation.Workload;
using Kv.Testing.Files;

namespace Kv.Simulation.Standby;

internal sealed class SimArchive : IDisposable
{
    private const string Folder = "/backups";

    private readonly DeterministicRandom _random;
    private readonly Action<string> _problem;
    private readonly SimTimers _clock;
    private readonly SimPrimary _primary;
    private readonly MemoryFileSystem _files = new();
    private readonly ArchiveDirectory _directory;
    private readonly ArchiveBook _book;
    private readonly List<CatalogEntry> _points = [];
    private readonly CancellationTokenSource _end = new();
    private readonly TimeSpan _keep;
    private Archiver? _archiver;
    private DateTimeOffset? _settledAt;
    private string? _lastLine;
    private int _nameCount;

    public SimArchive(
        ClientPump pump, SimClock clock, EventQueue events, DeterministicRandom random, Action<string> problem)
    {
        (_random, _problem) = (random, problem);
        _clock = new SimTimers(clock, events);
        _primary = new SimPrimary(pump, events, _clock);
        _directory = new ArchiveDirectory(_files, _files, Folder);
        _book = new ArchiveBook(_directory, _points, _primary, problem);
        _keep = TimeSpan.FromSeconds(random.Next(2, 40));
        _files.CreateDirectory(Folder);
    }

    public int JudgedCount => _book.JudgedCount;

    /// <summary>A step after the last write can be restored.</summary>
    public bool IsCurrent { get; private set; }

    public void Begin() => _ = GuardAsync(async () =>
    {
        while (true)
        {
            await RunProcessAsync();
            _book.Judge();
            await PauseAsync(_random.Chance(0.2) ? 6_000 : 300);
        }
    });

    /// <summary>The writers have stopped. The archive must now catch up, without further faults.</summary>
    public void Settle() => _settledAt = _clock.GetUtcNow();

    public void Check()
    {
        if (!IsCurrent)
        {
            _problem($"the archive has not caught up with {_settledAt:mm:ss}; last line: {_lastLine}");
        }

        _book.Judge();
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }

    private bool IsCut => _files.MutationCount >= _files.PowerCutAtMutation;

    private Task PauseAsync(int msMax) =>
        NewOptions().PauseAsync(TimeSpan.FromMilliseconds(_random.Next(1, msMax + 1)), _end.Token);

    private ArchiveOptions NewOptions() => new()
    {
        Clock = _clock,
        Process = $"p{++_nameCount}",
        Log = line => _lastLine = $"{_clock.GetUtcNow():mm:ss} {line}",
        Interval = TimeSpan.FromMilliseconds(_random.Next(100, 1_000)),
        PauseShare = 0.2,
        IdleInterval = TimeSpan.FromSeconds(2),
        MarkBytesMax = 300 << _random.Next(0, 10),
        BlockBytes = 50 << _random.Next(0, 5),
        MergeCount = _random.Next(2, 8),
        Keep = _keep,
    };

    private async Task RunProcessAsync()
    {
        ArchiveOptions options = NewOptions();
        _ = _directory.Lock();
        _directory.RemoveLeftovers();
        var keeper = new ArchiveKeeper(_directory, () => _points, options);
        var kill = CancellationTokenSource.CreateLinkedTokenSource(_end.Token);
        var archiver = new Archiver(_primary, _directory, keeper, options);
        _archiver = archiver;
        Task running = GuardAsync(async () =>
        {
            await using (archiver)
            {
                await archiver.RunAsync(kill.Token);
            }
        });
        while (!IsCut)
        {
            await PauseAsync(1_000);
            if (_files.PowerCutAtMutation is null && _settledAt is null && _random.Chance(0.1))
            {
                _files.PowerCutAtMutation = _files.MutationCount + _random.Next(1, 30);
            }

            await GuardAsync(() => ReviewAsync(keeper, options));
        }

        kill.Cancel();
        await running;
        if (_random.Chance(0.5))
        {
            _files.Crash(_random);
        }
        else
        {
            _files.KillProcess();
        }

        _files.PowerCutAtMutation = null;
    }

    private async Task ReviewAsync(ArchiveKeeper keeper, ArchiveOptions options)
    {
        if (_settledAt is not null && !IsCut)
        {
            _files.PowerCutAtMutation = null;
        }

        _book.Judge();
        keeper.Review(mayMerge: static () => true);
        PointNeed need = PointNeeds.Find(_directory, _points, options);
        IsCurrent = need == PointNeed.None && _archiver!.Progress?.CurrentAt > _settledAt;
        if (need == PointNeed.Step)
        {
            _archiver!.RequestStep();
        }
        else if (need == PointNeed.Point || (_settledAt is null && _random.Chance(0.1)))
        {
            await TakePointAsync();
        }
    }

    private async Task TakePointAsync()
    {
        await using PrimaryView view = await _primary.OpenViewAsync(standby: null, static _ => { }, _end.Token);
        var manifest = new BackupManifest
        {
            Id = new Guid(++_nameCount, 0, 0, new byte[8]),
            ClusterId = 0,
            Time = _clock.GetUtcNow(),
            IsOneMoment = true,
            Settings = new Dictionary<string, string>(),
            Rules = new Protocol.V1.Rules(),
            Regions = [],
        };
        List<KvViewRow> rows = await view.Reader.ReadRangeAsync(KvRange.All, sequences: true, _end.Token)
            .Select(read => LeasedRows.AsDataUnlessLock(ViewReader.Convert(read.Item2), manifest.Time))
            .ToListAsync(_end.Token);
        string folder = $"{Folder}/point{_nameCount}";
        using var writer = BackupWriter.Begin(_files, folder, manifest);
        manifest = manifest with { Regions = [.. view.Reader.Parts.Select(WriteRegion)] };
        writer.Finish(manifest);
        _points.Add(new CatalogEntry(folder, manifest, Fault: null));

        BackupRegion WriteRegion(ViewPart part, int number)
        {
            var region = new BackupRegion
            {
                Number = number,
                Start = part.Start.ToArray(),
                End = part.End.ToArray(),
                Revision = part.Revision,
                Time = ViewReader.TimeOf(part.RegionTime),
            };
            using RegionFileWriter file = writer.Open(region);
            rows.FindAll(row => region.Range.Contains(row.Key)).ForEach(file.Add);
            return file.Finish();
        }
    }

    private async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception cause) when (cause is OperationCanceledException or ObjectDisposedException || IsCut
            || StepOptions.MayPass(cause))
        {
            // The process has ended, or the cluster has not responded.
        }
        catch (Exception cause)
        {
            _problem($"the archive's service has failed: {cause}");
        }
    }
}
