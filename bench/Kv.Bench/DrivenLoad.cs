using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Kv.Base;
using Kv.Bench.Loads;
using Kv.Bench.Results;
using Kv.Client;

namespace Kv.Bench;

/// <summary>
/// A load on a running cluster, for the scripts in bench/turns. Each line of input gets one line of output:
/// <c>fill</c> loads the keys, <c>KIND CALLERS [PER_SECOND]</c> replaces the callers, and <c>take</c> returns the
/// latencies since the last take, as counts by <see cref="BucketsPerDoubling"/> times the binary logarithm of their
/// microseconds. <see cref="OpenLoop"/> has further commands.
/// </summary>
internal sealed class DrivenLoad(Workload workload, OpenLoop open)
{
    private const int BucketsPerDoubling = 32;

    private readonly long[] _latencies = new long[32 * BucketsPerDoubling];
    private Task _callers = Task.CompletedTask;
    private LoadKind? _prepared;
    private ulong _lastSeed;
    private volatile bool _stops;

    public static async Task RunAsync(BenchOptions options)
    {
        ITarget target = options.Etcd.Count > 0
            ? await EtcdTarget.ConnectAsync(options.Etcd, TimeSpan.FromSeconds(30))
            : new KvTarget(await KvClient.ConnectAsync(new KvClientOptions
            {
                Seeds = [options.DrivenSeeds!],
                OperationTimeout = CallTimeout.Value ?? TimeSpan.FromMinutes(1),
                TokenFile = Environment.GetEnvironmentVariable("KVCTL_TOKEN_FILE"),
                Tls = Environment.GetEnvironmentVariable("KVCTL_CA") is { } ca ? new() { CaFile = ca } : null,
            }));
        KvClient? client = (target as KvTarget)?.Client;
        target = options.Via switch
        {
            "http" => new HttpTarget(target, options.HttpAddresses),
            "grpc" when options.Etcd.Count == 0 => await GatewayTarget.ConnectAsync(target, [options.DrivenSeeds!]),
            _ => target,
        };
        var loads = new Workload(target, new Records(options.Keys, options.ValueBytes));
        var load = new DrivenLoad(loads, new OpenLoop(loads, client));
        while (await ReadLineOffThePoolAsync() is { } line)
        {
            Console.WriteLine(JsonSerializer.Serialize(await load.ObeyAsync(line.Split(' '))));
        }
    }

    public static Task<string?> ReadLineOffThePoolAsync() => Task.Factory.StartNew(
        Console.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<long[]> ObeyAsync(string[] words)
    {
        if (words is ["take"])
        {
            return [.. _latencies.Select((_, i) => Interlocked.Exchange(ref _latencies[i], 0))];
        }

        if (words is ["offer" or "saturate", ..])
        {
            return await open.RunAsync(words);
        }

        // A failed operation ends the program here.
        _stops = true;
        await _callers;
        _stops = false;
        if (words is [string name, string callers, ..])
        {
            var kind = Enum.Parse<LoadKind>(name, ignoreCase: true);
            int count = int.Parse(callers, CultureInfo.InvariantCulture);
            if (count > 0 && kind != _prepared)
            {
                _prepared = kind;
                await workload.PrepareAsync(kind);
            }

            TimeSpan interval = words is [_, _, string rate]
                ? TimeSpan.FromSeconds(count / double.Parse(rate, CultureInfo.InvariantCulture))
                : TimeSpan.Zero;
            _callers = Task.WhenAll(Enumerable.Range(0, count).Select(_ => CallAsync(kind, ++_lastSeed, interval)));
        }
        else
        {
            await workload.LoadAsync(concurrency: 32, inBatches: true);
        }

        return [];
    }

    /// <summary>A caller that is behind its interval catches up, so that the rate holds.</summary>
    private async Task CallAsync(LoadKind kind, ulong seed, TimeSpan interval)
    {
        var random = new DeterministicRandom(seed * 7919);
        await Task.Yield();
        long start = Stopwatch.GetTimestamp();
        for (long number = 0; !_stops; number++)
        {
            if (interval > TimeSpan.Zero
                && (interval * number) - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } early)
            {
                await Task.Delay(early);
            }

            long began = Stopwatch.GetTimestamp();
            await workload.StepAsync(kind, random);
            double microseconds = Math.Max(1, Stopwatch.GetElapsedTime(began).TotalMicroseconds);
            Interlocked.Increment(ref _latencies[(int)(BucketsPerDoubling * Math.Log2(microseconds))]);
        }
    }
}
