// A worker that tests kill and freeze. clients/python/tests/programs/worker.py does the same jobs in Python.
//
//   driver SEEDS
//   scans SEEDS
//   jobs SEEDS CLOCK_OFFSET_SECONDS CLAIM_SECONDS ATTEMPTS
using System.Diagnostics;
using System.Globalization;
using Kv.Client;
using Kv.Client.Queues;
using Kv.Workers;

int[] numbers = [.. args.Skip(2).Select(text => int.Parse(text, CultureInfo.InvariantCulture))];
await using var kv = new KvClient(new KvClientOptions
{
    Seeds = args[1].Split(','),
    TokenFile = Environment.GetEnvironmentVariable("KVCTL_TOKEN_FILE"),
    Tls = Environment.GetEnvironmentVariable("KVCTL_CA") is not { } ca ? null : new()
    {
        CaFile = ca,
        CertificateFile = Environment.GetEnvironmentVariable("KVCTL_CERT"),
        KeyFile = Environment.GetEnvironmentVariable("KVCTL_KEY"),
    },
    Clock = new ShiftedClock(TimeSpan.FromSeconds(numbers.FirstOrDefault())),
});
if (args[0] == "driver")
{
    await new ConformanceDriver(kv, Console.Out).RunAsync(Console.In);
    return;
}

if (args[0] == "scans")
{
    await ScannedQueue.WorkAsync(kv, Console.Out);
}

var options = new KvWorkerOptions
{
    ClaimTimeToLive = TimeSpan.FromSeconds(numbers[1]),
    AttemptsMax = numbers[2],
    RetryDelayMax = TimeSpan.FromSeconds(1),
};
await new KvQueue(kv, "jobs").RunWorkerAsync(HandleAsync, options);

static async Task HandleAsync(KvJob job, CancellationToken cancellationToken)
{
    Console.WriteLine(job.Payload);
    if (job.Payload == "kill")
    {
        Process.GetCurrentProcess().Kill();
    }

    // It ignores its cancellation, so that only the claim protects the writes.
    await Task.Delay(10, CancellationToken.None);
    await job.CompleteAsync(tx => tx.Append($"done/{job.Payload}", "n"), CancellationToken.None);
}
