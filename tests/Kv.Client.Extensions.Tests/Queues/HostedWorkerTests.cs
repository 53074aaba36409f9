using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Kv.Client.Queues;
using Kv.Client.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Queues;

public sealed class HostedWorkerTests
{
    private readonly ConcurrentBag<Handler> _handlers = [];
    private readonly ConcurrentBag<string> _measured = [];
    private readonly TaskCompletionSource _mayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task Worker_HasAScopePerJob_ContinuesTheTrace_AndFinishesItsJobsAtShutdown()
    {
        using var traces = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Kv.Client.Queues",
            Sample = (ref _) => ActivitySamplingResult.AllData,
        };
        ActivitySource.AddActivityListener(traces);
        using MeterListener meters = ListenToMeters();
        await using var fake = new KvFake(options => options.Clock = new FakeTimeProvider(DateTimeOffset.UtcNow));
        using IHost host = new HostBuilder().ConfigureServices(services => services
            .AddSingleton(this).AddSingleton<IKvClient>(fake.Client)
            .AddKvWorker<Handler>("hosted", options => options.Concurrency = 2)).Build();
        await host.StartAsync();
        var queue = new KvQueue(fake.Client, "hosted");
        using Activity producer = new Activity("producer").Start();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => queue.EnqueueAsync("job").AsTask()));
        await Wait.UntilAsync(() => _handlers.Count == 2);

        Task stopping = host.StopAsync();
        Assert.False(stopping.IsCompleted);
        _mayEnd.SetResult();
        await stopping;

        Assert.Equal(1, (await queue.GetStatusAsync()).Ready);
        Assert.Equal(2, _handlers.Distinct().Count(one => one.IsDisposed && one.Parent == producer.Id));
        Assert.Equal(2, _measured.Count(name => name == "kv.queue.attempts completed"));
        string page = await File.ReadAllTextAsync($"{Recipes.RecipeTests.Root()}/docs/guide/queues.md");
        Assert.Equal(3, _measured.Select(name => $"`{name.Split(' ')[0]}`").Distinct().Count(page.Contains));
    }

    [Fact]
    public async Task HandlerWithoutItsDependency_FailsTheStart()
    {
        await using var fake = new KvFake();
        using IHost host = new HostBuilder().ConfigureServices(
            services => services.AddSingleton<IKvClient>(fake.Client).AddKvWorker<Handler>("q")).Build();

        await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());
    }

    private MeterListener ListenToMeters()
    {
        var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == "Kv.Client.Queues")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        meters.SetMeasurementEventCallback<long>(Note);
        meters.SetMeasurementEventCallback<double>(Note);
        meters.Start();
        return meters;
    }

    private void Note<T>(
        Instrument instrument, T value, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        if (tags[1].Value is "hosted")
        {
            _measured.Add($"{instrument.Name} {tags[^1].Value}");
        }
    }

    private sealed class Handler(HostedWorkerTests test) : IKvJobHandler, IDisposable
    {
        public bool IsDisposed { get; private set; }

        public string? Parent { get; } = Activity.Current?.ParentId;

        public Task HandleAsync(KvJob job, CancellationToken cancellationToken)
        {
            test._handlers.Add(this);
            return test._mayEnd.Task.WaitAsync(cancellationToken);
        }

        public void Dispose() => IsDisposed = true;
    }
}
