using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using Grpc.Core;
using Kv.Base;
using Kv.Bench.Loads;
using Kv.Bench.Results;
using Kv.Client;

namespace Kv.Bench;

/// <summary>
/// Calls that may fail, for bench/turns/overload.py. <c>offer KIND OPEN_MAX RATE SECONDS...</c> starts them on a
/// schedule, and <c>saturate KIND CALLERS SECONDS</c> one after the other. The result is 1 if a lock was lost meanwhile
/// or else 0, and then for each call its scheduled start and its latency in microseconds, and its outcome.
/// </summary>
internal sealed class OpenLoop(Workload workload, KvClient? lockHolder)
{
    private readonly ConcurrentQueue<long[]> _calls = [];
    private readonly Stopwatch _clock = new();
    private int _openCount;
    private ulong _lastSeed;

    private enum Outcome
    {
        Done,
        Failed,
        InDoubt,
        Wrong,
    }

    public async Task<long[]> RunAsync(string[] words)
    {
        var kind = Enum.Parse<LoadKind>(words[1], ignoreCase: true);
        double[] numbers = [.. words[2..].Select(static word => double.Parse(word, CultureInfo.InvariantCulture))];

        // Its name sorts before all records, so that no scan meets it.
        await using KvLock? held =
            lockHolder is null ? null : await lockHolder.LockAsync("\0", 2 * CallTimeout.Value!.Value);
        _calls.Clear();
        _clock.Restart();
        await (words[0] == "offer"
            ? Task.Factory.StartNew(
                () => Offer(kind, (int)numbers[0], numbers[1..]),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default)
            : Task.WhenAll(Enumerable.Range(0, (int)numbers[0]).Select(_ => RepeatAsync(kind, numbers[1]))));
        while (Volatile.Read(ref _openCount) > 0)
        {
            await Task.Delay(20);
        }

        return [held is { Lost.IsCancellationRequested: true } ? 1 : 0, .. _calls.SelectMany(static call => call)];
    }

    private static Outcome OutcomeOf(Task call) => call.Exception?.InnerException switch
    {
        null => call.IsCanceled ? Outcome.InDoubt : Outcome.Done,
        KvUndeterminedException or HttpRequestException { StatusCode: null or HttpStatusCode.GatewayTimeout } =>
            Outcome.InDoubt,
        KvException or TimeoutException or RpcException { StatusCode: StatusCode.ResourceExhausted } => Outcome.Failed,
        HttpRequestException { StatusCode: HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable } =>
            Outcome.Failed,
        RpcException => Outcome.InDoubt,
        _ => Outcome.Wrong,
    };

    /// <summary>A call that finds <paramref name="openMax"/> others open fails, as at a proxy's limit.</summary>
    private void Offer(LoadKind kind, int openMax, double[] ratesAndSeconds)
    {
        double due = 0;
        foreach (double[] step in ratesAndSeconds.Chunk(2))
        {
            for (double end = due + step[1]; due < end; due += 1 / step[0])
            {
                while (_clock.Elapsed.TotalSeconds < due)
                {
                    Thread.Sleep(1);
                }

                if (Volatile.Read(ref _openCount) < openMax)
                {
                    _ = CallAsync(kind, due);
                }
                else
                {
                    Record(due, Outcome.Failed);
                }
            }
        }
    }

    private async Task RepeatAsync(LoadKind kind, double seconds)
    {
        do
        {
            await CallAsync(kind, _clock.Elapsed.TotalSeconds);
        }
        while (_clock.Elapsed.TotalSeconds < seconds);
    }

    private async Task CallAsync(LoadKind kind, double due)
    {
        Interlocked.Increment(ref _openCount);
        Task call = workload.StepAsync(kind, new DeterministicRandom(Interlocked.Increment(ref _lastSeed) * 7919));
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Record(due, OutcomeOf(call));
        Interlocked.Decrement(ref _openCount);
    }

    private void Record(double due, Outcome outcome) =>
        _calls.Enqueue([(long)(due * 1e6), (long)((_clock.Elapsed.TotalSeconds - due) * 1e6), (long)outcome]);
}
