using System.Runtime.CompilerServices;
using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.KeyRing;

/// <summary>
/// The clock stands still unless a test moves it, so a call that waits for the cluster never returns.
/// </summary>
public sealed class KeyRingOutageTests : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly KvFake _fake;

    public KeyRingOutageTests() => _fake = new KvFake(options => options.Clock = _clock);

    public ValueTask DisposeAsync() => _fake.DisposeAsync();

    [Fact]
    public async Task InstanceThatStartsInAnOutage_FailsAtOnce_AndServesAfterIt()
    {
        using var web = new KeyRingInstance(_fake.Client);
        _fake.IsSilent = true;
        await _clock.PassUntilAsync(Task.Run(web.StartAsync));

        Assert.Null(web.TryIssue());

        _fake.IsSilent = false;
        await _clock.PassUntilAsync(Wait.UntilAsync(() => web.Accepts(web.TryIssue())));
    }

    [Fact]
    public async Task AfterAStartInAnOutage_RequestsLeaveTheLoadToTheWatch()
    {
        var client = new HeldWatch(_fake.Client);
        using var web = new KeyRingInstance(client);
        _fake.IsSilent = true;
        await _clock.PassUntilAsync(Task.Run(web.StartAsync));
        _fake.IsSilent = false;
        await _clock.PassUntilAsync(
            Wait.UntilAsync(() => client.IsCalled && Record.Exception(web.Keys.GetAllKeys) is null));

        Assert.Null(web.TryIssue());

        client.Released.SetResult();
        await Wait.UntilAsync(() => web.Accepts(web.TryIssue()));
    }

    [Fact]
    public async Task RunningInstance_InAnOutage_ReadsItsKeysFromMemory_AndRejectsARevocation()
    {
        using var web = new KeyRingInstance(_fake.Client);
        await web.StartAsync();
        await Wait.UntilAsync(() => web.HandledKeys.Length > 0);
        _fake.IsSilent = true;

        await _clock.PassUntilAsync(Task.Run(() => Assert.Single(web.Keys.GetAllKeys())));

        Assert.Single(web.Keys.GetAllKeys());
        Assert.Throws<KvUnavailableException>(() => web.Keys.RevokeAllKeys(DateTimeOffset.UtcNow));
        Assert.True(web.Accepts(web.TryIssue()));
    }

    [Fact]
    public async Task Tool_InAnOutage_WaitsForTheClientsTimeout_AndReadsNothingFromMemory()
    {
        using var tool = new KeyRingInstance(_fake.Client);
        Assert.NotNull(tool.TryIssue());
        _fake.IsSilent = true;
        DateTimeOffset began = _clock.GetUtcNow();

        await Assert.ThrowsAsync<KvTimeoutException>(() => _clock.PassUntilAsync(Task.Run(tool.Keys.GetAllKeys)));

        Assert.True(_clock.GetUtcNow() - began >= _fake.Client.Options.OperationTimeout);
    }

    private sealed class HeldWatch(IKvClient inner) : DelegatingKvClient(inner)
    {
        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsCalled { get; private set; }

        public override async IAsyncEnumerable<KvChanges> WatchAsync(
            KvRange range, KvWatchOptions? options = null,
            [EnumeratorCancellation] CancellationToken cancellationToken = default)
        {
            IsCalled = true;
            await Released.Task.WaitAsync(cancellationToken);
            await foreach (KvChanges changes in base.WatchAsync(range, options, cancellationToken))
            {
                yield return changes;
            }
        }
    }
}
