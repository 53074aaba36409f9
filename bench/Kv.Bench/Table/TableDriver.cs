using System.Diagnostics;
using System.Globalization;
using System.Text;
using Kv.Client;

namespace Kv.Bench.Table;

/// <summary>The driver of bench/turns/table.py for .NET, gRPC and HTTP. bench/turns/README.md has its lines.</summary>
internal sealed class TableDriver(ITableCalls calls, string directory)
{
    private const int EtcdPageRows = 10_000;
    private const int FillBytes = 256 << 10;
    private const int FillCallers = 4;

    private readonly byte[] _values = File.ReadAllBytes(Path.Combine(directory, "values"));
    private readonly Dictionary<string, byte[][]> _sets = [];
    private readonly Dictionary<int, SemaphoreSlim> _watched = [];

    public static async Task RunAsync(string face, string system, string[] addresses, string directory)
    {
        ITableCalls calls = (face, system) switch
        {
            ("http", "etcd") => new EtcdJsonCalls(new HttpCaller(addresses)),
            (_, "etcd") => await EtcdCalls.ConnectAsync(addresses),
            ("http", _) => new HttpCalls(new HttpCaller(addresses)),
#if !OTHER_LIBRARIES
            ("grpc", _) => new GatewayCalls(addresses),
#endif
            ("dotnet", _) => new LibraryCalls(await KvClient.ConnectAsync(
                new KvClientOptions { Seeds = addresses, OperationTimeout = TimeSpan.FromMinutes(1) })),
            _ => throw new ArgumentException($"this build has no calls for {face}", nameof(face)),
        };
        var driver = new TableDriver(calls, directory);
        while (await DrivenLoad.ReadLineOffThePoolAsync() is { } line)
        {
            string[] words = line.Split(' ');
            double[] numbers = Array.ConvertAll(words[2..], word => double.Parse(word, CultureInfo.InvariantCulture));
            var work = new Work(words[0], driver.KeysOf(words[1]), (int)numbers[0], (int)numbers[1]);
            var clock = Stopwatch.StartNew();
            long count = await driver.RunAsync(work, (int)numbers[2], TimeSpan.FromSeconds(numbers[3]));
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{count} {clock.Elapsed.TotalSeconds}"));
        }
    }

    private static void Check(long found, long expected)
    {
        if (found != expected)
        {
            throw new InvalidOperationException($"the result is {found}, not {expected}");
        }
    }

    private byte[][] KeysOf(string set) => _sets.TryGetValue(set, out byte[][]? keys)
        ? keys
        : _sets[set] = [.. File.ReadLines(Path.Combine(directory, set)).Select(Encoding.UTF8.GetBytes)];

    private Row RowAt(Work work, int place) => new(
        work.Keys[place], _values.AsMemory((int)(place * 8191L % (_values.Length - work.ValueBytes)), work.ValueBytes));

    private async Task<long> RunAsync(Work work, int callers, TimeSpan time)
    {
        if (work.Operation is "fill" or "fill_expiring")
        {
            DateTimeOffset end = DateTimeOffset.UtcNow + time;
            await Parallel.ForEachAsync(
                Enumerable.Range(0, work.RowCount).Select(place => RowAt(work, place))
                    .Chunk(Math.Max(1, FillBytes / Math.Max(256, work.ValueBytes))),
                new ParallelOptions { MaxDegreeOfParallelism = FillCallers },
                async (rows, _) =>
                    await (work.Operation == "fill" ? calls.MultiPutAsync(rows) : calls.PutExpiringAsync(rows, end)));
            return 1;
        }

        var clock = Stopwatch.StartNew();
        return (await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            long count = 0;
            for (; count == 0 || clock.Elapsed < time; count++)
            {
                await StepAsync(work);
            }

            return count;
        }))).Sum();
    }

    private async Task StepAsync(Work work)
    {
        int first = work.Operation == "watch" ? 0 : Random.Shared.Next(work.Keys.Length - work.Count);
        (byte[] key, ReadOnlyMemory<byte> value) = RowAt(work, first);
        switch (work.Operation)
        {
            case "get":
                Check(await calls.GetAsync(key), work.ValueBytes);
                break;
            case "compare_and_put":
                Check(await calls.CompareAndPutAsync(key, value) ? 1 : 0, 1);
                break;
            case "count":
                Check(await calls.CountAsync(key, work.Keys[first + work.Count]), work.Count);
                break;
            case "multi_get":
                long bytes = await calls.MultiGetAsync(Array.ConvertAll(Spread(work, first), static row => row.Key));
                Check(bytes, (long)work.Count * work.ValueBytes);
                break;
            case "scan" or "reverse" or "keys":
                bool keysOnly = work.Operation == "keys";
                long read = await calls.ScanAsync(BoundsOf(work, first), work.Operation == "reverse", keysOnly);
                Check(read, work.Count * (keysOnly ? 1L : 1L + work.ValueBytes));
                break;
            default:
                await WriteAsync(work, first, key, value);
                break;
        }
    }

    private Task WriteAsync(Work work, int first, byte[] key, ReadOnlyMemory<byte> value) => work.Operation switch
    {
        "put" => calls.PutAsync(key, value),
        "delete" => calls.DeleteAsync(key),
        "add" => calls.AddAsync(key),
        "lock" => calls.LockAsync([.. key, .. "/lock"u8]),
        "watch" => NotifyAsync([.. key, .. Encoding.UTF8.GetBytes($"/{work.Count}")], work.Count),
        "delete_range" => calls.DeleteRangeAsync(key, work.Keys[first + work.Count]),
        "multi_put" => calls.MultiPutAsync(Spread(work, first)),
        "batch" => calls.BatchAsync(Spread(work, first)),
        "transaction" => calls.TransactAsync(Spread(work, first)),
        _ => throw new ArgumentException($"there is no operation {work.Operation}", nameof(work)),
    };

    private Row[] Spread(Work work, int first) =>
    [
        .. Enumerable.Range(0, work.Count)
            .Select(number => RowAt(work, (first + (number * (work.RowCount / work.Count))) % work.RowCount)),
    ];

    private static byte[][] BoundsOf(Work work, int first) =>
    [
        .. Enumerable.Range(0, ((work.Count - 1) / EtcdPageRows) + 1)
            .Select(page => work.Keys[first + (page * EtcdPageRows)]),
        work.Keys[first + work.Count],
    ];

    /// <summary>Puts the key, and waits until all its watchers have the change.</summary>
    private async Task NotifyAsync(byte[] key, int watchers)
    {
        if (!_watched.TryGetValue(watchers, out SemaphoreSlim? seen))
        {
            seen = _watched[watchers] = new SemaphoreSlim(0);
            long changes = 0;
            for (int i = 0; i < watchers; i++)
            {
                await calls.WatchAsync(key, OnChange);
            }

            void OnChange()
            {
                if (Interlocked.Increment(ref changes) % watchers == 0)
                {
                    seen.Release();
                }
            }
        }

        await calls.PutAsync(key, "changed"u8.ToArray());
        await seen.WaitAsync();
    }

    /// <summary>The last of its keys is only the end bound of the others.</summary>
    private sealed record Work(string Operation, byte[][] Keys, int ValueBytes, int Count)
    {
        public int RowCount => Keys.Length - 1;
    }
}
