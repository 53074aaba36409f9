using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Tests;

/// <summary>Traces and metrics as OpenTelemetry's conventions for database clients have them, and the log.</summary>
public sealed class TelemetryTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "\"secret\"")]
    public async Task Keys_AreTracedOnlyOnRequest(bool tracesKeys, string? tag)
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        await using KvClient first = await cluster.ConnectAsync();
        await using KvClient client = await KvClient.ConnectAsync(first.Options with { TraceKeys = tracesKeys }, Ct);
        using Activity parent = new Activity("test").Start();
        var seen = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Kv.Client",
            Sample = (ref options) => options.TraceId == parent.TraceId
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = seen.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        await client.PutAsync("secret", "v", Ct);
        await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await client.PutAsync("", "v", Ct));

        Activity[] own = [.. seen.Where(activity => activity.TraceId == parent.TraceId)];
        Assert.Equal(tag, own[0].GetTagItem("kv.key"));
        Assert.Equal(tracesKeys, own[1].StatusDescription is not null);
    }

    [Fact]
    public async Task Activities_AreNamedAndTaggedByConvention()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        await using KvClient client = await cluster.ConnectAsync();
        using var parent = new Activity("test");
        var seen = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Kv.Client",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = activity =>
            {
                if (activity.TraceId == parent.TraceId)
                {
                    seen.Enqueue(activity);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        parent.SetIdFormat(ActivityIdFormat.W3C).Start();

        await client.PutAsync("a", "v", Ct);
        await client.PutIfAbsentAsync("a", "v", Ct);
        await client.BatchAsync(new WriteBatch().Put("a", "1").Put("b", "2"), Ct);
        await client.NextSequenceAsync("s", cancellationToken: Ct);
        await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await client.DeleteAsync("", Ct));

        Assert.Equal(["put", "put_if_absent", "batch", "next_sequence", "delete"], seen.Select(a => a.DisplayName));
        Activity[] all = [.. seen];
        Assert.All(all, activity =>
        {
            Assert.Equal(ActivityKind.Client, activity.Kind);
            Assert.Equal("kvstore", activity.GetTagItem("db.system.name"));
            Assert.Equal(activity.DisplayName, activity.GetTagItem("db.operation.name"));
        });
        Assert.Equal("127.0.0.1", all[0].GetTagItem("server.address"));
        Assert.Equal(cluster.AddressOf(1), $"127.0.0.1:{all[0].GetTagItem("server.port")}");
        Assert.Null(all[0].GetTagItem("db.operation.batch.size"));
        Assert.Equal(2, all[2].GetTagItem("db.operation.batch.size"));
        Assert.Equal("Kv.Client.KvInvalidRequestException", all[4].GetTagItem("error.type"));
        Assert.Equal(ActivityStatusCode.Error, all[4].Status);
    }

    [Fact]
    public async Task Duration_IsInSecondsByOperation()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();
        int port = int.Parse(cluster.AddressOf(1).Split(':')[1], System.Globalization.CultureInfo.InvariantCulture);
        var seen = new ConcurrentQueue<(double Value, string Tags)>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, l) =>
            {
                if (instrument is { Meter.Name: "Kv.Client", Name: "db.client.operation.duration", Unit: "s" })
                {
                    l.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) =>
        {
            string text = string.Join(' ', tags.ToArray().Select(tag => $"{tag.Key}={tag.Value}"));
            if (text.Contains($"server.port={port}", StringComparison.Ordinal))
            {
                seen.Enqueue((value, text));
            }
        });
        listener.Start();

        await client.GetAndPutAsync("a", "v", Ct);

        (double seconds, string all) = Assert.Single(seen);
        Assert.Equal(
            $"db.system.name=kvstore db.operation.name=get_and_put server.address=127.0.0.1 server.port={port}", all);
        Assert.InRange(seconds, 0, 60);
    }

    [Fact]
    public async Task LostStore_IsOneWarning_AndItsReturnIsTold()
    {
        using var log = new LogRecorder();
        var options = new KvClientOptions { LoggerFactory = log, AttemptTimeout = TimeSpan.FromSeconds(30) };
        LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        string address = cluster.AddressOf(2);
        await using (cluster)
        {
            await using KvClient client = await cluster.ConnectAsync(options);
            await client.PutAsync("z", "v", Ct);
            await cluster.KillAsync(2, successor: 1);
            await client.PutAsync("z", "w", Ct);

            Assert.Contains($"store at {address} does not respond: ", Assert.Single(log.Of(LogLevel.Warning)));
            await LoopbackStore.StartAsync(3, cluster, int.Parse(address.Split(':')[1]));
            await cluster.KillAsync(1, successor: 3);
            await client.PutAsync("z", "x", Ct);

            Assert.Equal($"store at {address} responds again", log.Of(LogLevel.Information)[0]);
        }
    }

    /// <summary>Keeps what is logged.</summary>
    private sealed class LogRecorder : ILoggerFactory, ILogger
    {
        private readonly ConcurrentQueue<(LogLevel Level, string Text)> _lines = new();

        public string[] Of(LogLevel level) => [.. _lines.Where(line => line.Level == level).Select(line => line.Text)];

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) => _lines.Enqueue((logLevel, formatter(state, exception)));

        public void Dispose()
        {
        }
    }
}
