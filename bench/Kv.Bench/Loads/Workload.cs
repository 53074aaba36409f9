using System.Text;
using Kv.Base;
using Kv.Bench.Results;

namespace Kv.Bench.Loads;

/// <summary>
/// The operations of each kind of load. Every result is checked. The YCSB mixes are those of Cooper et al.,
/// "Benchmarking Cloud Serving Systems with YCSB", 2010.
/// </summary>
internal sealed class Workload(ITarget target, Records records)
{
    private const int ScanRows = 100;
    private const int SeatsMax = 3;
    private const int ManyWatchers = 10_000;
    private const int LoadBatchBytes = 48 << 10;

    /// <summary>Small data sets are loaded by single puts, which warm up a server with a JIT compiler.</summary>
    private const int SingleLoadsMax = 100_000;

    /// <summary>A prime above every count of keys: multiples of it scatter the popular keys over all regions.</summary>
    private const long Scatter = 2_654_435_761;

    /// <summary>After all records, so that no scan meets it.</summary>
    private static readonly byte[] HotKey = [.. Enumerable.Repeat((byte)0xFF, 9)];

    private readonly Zipfian _ranks = new(records.LoadedCount);

    // Acknowledged inserts, oldest first. Callers lock the list.
    private readonly List<int> _inserted = [];
    private int _lastNumber = records.LoadedCount - 1;
    private long _putCount;
    private WatchedKeys? _watched;

    /// <summary>Key and value bytes of all puts so far.</summary>
    public long WrittenBytes => Interlocked.Read(ref _putCount) * (Records.KeyBytes + records.ValueBytes);

    public async Task LoadAsync(int concurrency, bool inBatches = false)
    {
        inBatches |= records.LoadedCount > SingleLoadsMax;
        int rows = inBatches ? Math.Clamp(LoadBatchBytes / records.ValueBytes, 1, 100) : 1;
        int next = -rows;
        await Task.WhenAll(Enumerable.Range(0, concurrency).Select(async _ =>
        {
            for (int first; (first = Interlocked.Add(ref next, rows)) < records.LoadedCount;)
            {
                int count = Math.Min(rows, records.LoadedCount - first);
                Interlocked.Add(ref _putCount, count);
                await target.LoadAsync(
                    Enumerable.Range(first, count).Select(i => (records.KeyOf(i), records.ValueOf(i, salt: (ulong)i))),
                    CancellationToken.None);
            }
        }));
    }

    /// <summary>Starts the watchers that a kind needs.</summary>
    public Task PrepareAsync(LoadKind kind)
    {
        _watched = new WatchedKeys(target, records);
        return kind switch
        {
            LoadKind.Event => _watched.WatchAsync(keys: 1, watchersPerKey: 1),
            LoadKind.Crowd => _watched.WatchAsync(keys: ManyWatchers, watchersPerKey: 1),
            LoadKind.Fanout => _watched.WatchAsync(keys: 1, watchersPerKey: ManyWatchers),
            LoadKind.Watched => target.Coordination.WatchAsync(
                records.KeyOf(0), records.KeyOf(records.LoadedCount - 1), static () => { }),
            _ => Task.CompletedTask,
        };
    }

    /// <summary>Runs one operation.</summary>
    public Task StepAsync(LoadKind kind, DeterministicRandom random) => kind switch
    {
        LoadKind.Event or LoadKind.Crowd or LoadKind.Fanout => _watched!.StepAsync(random.NextUInt64()),
        LoadKind.Lock => target.Coordination.TakeTurnAsync(),
        LoadKind.Put or LoadKind.Watched => PutAsync(random.Next(records.LoadedCount), random.NextUInt64()),
        LoadKind.Get => GetAsync(random.Next(records.LoadedCount)),
        LoadKind.Scan => ScanAsync(random.Next(records.LoadedCount - ScanRows), ScanRows),
        LoadKind.Browse => BrowseAsync(random.NextUInt64()),
        LoadKind.Pair => PutBothAsync(random, distance: 1),
        LoadKind.Apart => PutBothAsync(random, distance: records.LoadedCount / 2),
        LoadKind.Room => BookAsync(random, rooms: 1),
        LoadKind.Rooms => BookAsync(random, rooms: 1_000),
        LoadKind.Hot => target.UpdateAsync(HotKey),
        LoadKind.Grow => InsertAsync(random),
        LoadKind.A when random.Chance(0.5) => PutAsync(Popular(random), random.NextUInt64()),
        LoadKind.B when random.Chance(0.05) => PutAsync(Popular(random), random.NextUInt64()),
        LoadKind.D or LoadKind.E when random.Chance(0.05) => InsertAsync(random),
        LoadKind.F when random.Chance(0.5) => ReadAndPutAsync(Popular(random), random.NextUInt64()),
        LoadKind.A or LoadKind.B or LoadKind.C or LoadKind.F => GetAsync(Popular(random)),
        LoadKind.D => GetAsync(Recent(random)),
        LoadKind.E => ScanAsync(Popular(random), random.Next(1, ScanRows + 1)),
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };

    private int Popular(DeterministicRandom random) => (int)(_ranks.Next(random) * Scatter % records.LoadedCount);

    private int Recent(DeterministicRandom random)
    {
        int age = _ranks.Next(random) + 1;
        lock (_inserted)
        {
            return age <= _inserted.Count ? _inserted[^age] : records.LoadedCount + _inserted.Count - age;
        }
    }

    private Task PutAsync(int number, ulong salt)
    {
        Interlocked.Increment(ref _putCount);
        return target.PutAsync(records.KeyOf(number), records.ValueOf(number, salt), CancellationToken.None);
    }

    private async Task InsertAsync(DeterministicRandom random)
    {
        int number = Interlocked.Increment(ref _lastNumber);
        await PutAsync(number, random.NextUInt64());
        lock (_inserted)
        {
            _inserted.Add(number);
        }
    }

    private Task PutBothAsync(DeterministicRandom random, int distance)
    {
        int number = random.Next(records.LoadedCount);
        int other = (number + distance) % records.LoadedCount;
        Interlocked.Add(ref _putCount, 2);
        return target.PutBothAsync(
            records.KeyOf(number), records.ValueOf(number, random.NextUInt64()), records.KeyOf(other),
            records.ValueOf(other, random.NextUInt64()), CancellationToken.None);
    }

    private async Task BookAsync(DeterministicRandom random, int rooms)
    {
        byte[] room = [.. records.KeyOf((int)((long)random.Next(rooms) * records.LoadedCount / rooms)), (byte)'/'];
        byte[] seat = [.. room, 0, .. BitConverter.GetBytes(random.NextUInt64())];
        int seats = await target.BookAsync(room, [.. room, 1], seat, SeatsMax);
        if (seats > SeatsMax)
        {
            throw new InvalidOperationException($"a room of {SeatsMax} seats was booked {seats} times");
        }
    }

    private async Task GetAsync(int number)
    {
        byte[] key = records.KeyOf(number);
        ReadOnlyMemory<byte>? value = await target.GetAsync(key, CancellationToken.None);
        records.Check(key, value is { } found ? found.Span : default);
    }

    /// <summary>Two operations, as in YCSB, and no transaction.</summary>
    private async Task ReadAndPutAsync(int number, ulong salt)
    {
        await GetAsync(number);
        await PutAsync(number, salt);
    }

    /// <summary>Such a key is 16 hexadecimal digits, and its value begins with it.</summary>
    private Task<int> BrowseAsync(ulong place) => target.ScanAsync(
        Encoding.ASCII.GetBytes($"{place:x16}"), [(byte)'g'], ScanRows, CheckImported, CancellationToken.None);

    private static void CheckImported(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!value.StartsWith(key))
        {
            throw new InvalidOperationException($"the value of key {Convert.ToHexString(key)} was not imported");
        }
    }

    private async Task ScanAsync(int first, int count)
    {
        int start = Math.Min(first, records.LoadedCount - 1 - count);
        int rows = await target.ScanAsync(
            records.KeyOf(start), records.KeyOf(start + count), count, records.Check, CancellationToken.None);
        if (rows != count)
        {
            throw new InvalidOperationException($"a scan gave {rows} rows, {count} are there");
        }
    }
}
