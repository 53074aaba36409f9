using System.Runtime.CompilerServices;
using Kv.Client.Testing;
using Microsoft.Extensions.Configuration;

namespace Kv.Client.Extensions.Tests;

/// <summary>Live configuration that is loaded or disposed while the cluster is unavailable.</summary>
public sealed class ConfigurationOutageTests : IAsyncDisposable
{
    private readonly KvFake _fake = new();

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Fact]
    public async Task Optional_InAnOutage_StartsEmpty_AndLoadsWhenTheClusterReturns()
    {
        await _fake.Client.PutAsync("config/Limit", "7");
        _fake.IsUnreachable = true;
        var client = new FailsToRead(_fake.Client, new KvTimeoutException("no quorum"));

        using var settings = (ConfigurationRoot)Build(client, optional: true);

        Assert.Null(settings["Limit"]);
        var reloaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable listening = settings.GetReloadToken().RegisterChangeCallback(_ => reloaded.SetResult(), null);
        _fake.IsUnreachable = false;
        await reloaded.Task.WaitAsync(TestContext.Current.CancellationToken);
        Assert.Equal("7", settings["Limit"]);
    }

    [Fact]
    public async Task Optional_WithoutAnOutage_StartsWithTheSettings()
    {
        await _fake.Client.PutAsync("config/Limit", "7");

        using var settings = (ConfigurationRoot)Build(_fake.Client, optional: true);

        Assert.Equal("7", settings["Limit"]);
    }

    [Fact]
    public void Optional_WithAnErrorThatIsNoOutage_Fails() => Assert.Throws<KvInvalidRequestException>(
        () => Build(new FailsToRead(_fake.Client, new KvInvalidRequestException("key", "too long")), optional: true));

    [Fact]
    public void Required_InAnOutage_Fails() => Assert.Throws<KvTimeoutException>(() => new ConfigurationBuilder()
        .AddKv(new FailsToRead(_fake.Client, new KvTimeoutException("no quorum")), "config/").Build());

    [Fact]
    public async Task Dispose_DoesNotWaitForTheWatchToEnd()
    {
        var mayEnd = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var settings = (ConfigurationRoot)Build(new EndsWatchesLate(_fake.Client, mayEnd.Task), optional: false);

        await Task.Run(settings.Dispose).WaitAsync(TestContext.Current.CancellationToken);

        mayEnd.SetResult();
    }

    private static IConfigurationRoot Build(IKvClient client, bool optional) =>
        new ConfigurationBuilder().AddKv(client, "config/", optional).Build();

    private sealed class FailsToRead(IKvClient inner, KvException failure) : DelegatingKvClient(inner)
    {
        public override ValueTask<bool> ExistsAsync(
            KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
            throw failure;
    }

    private sealed class EndsWatchesLate(IKvClient inner, Task mayEnd) : DelegatingKvClient(inner)
    {
        public override async IAsyncEnumerable<KvChanges> WatchAsync(
            KvRange range, KvWatchOptions? options = null,
            [EnumeratorCancellation] CancellationToken cancellationToken = default)
        {
            yield return await base.WatchAsync(range, options, cancellationToken)
                .FirstAsync(batch => batch.IsCurrent, cancellationToken);
            await mayEnd;
        }
    }
}
