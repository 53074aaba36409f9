using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests.Conformance;

/// <summary>The fake, under a clock that stands still.</summary>
public sealed class FakeConformanceTests : ClientConformance
{
    private readonly FakeTimeProvider _clock = new();
    private readonly KvFake _fake;

    public FakeConformanceTests() => _fake = new KvFake(options => options.Clock = _clock);

    protected override IKvClient Kv => _fake.Client;

    public override ValueTask InitializeAsync()
    {
        _fake.Split("m");
        return ValueTask.CompletedTask;
    }

    public override ValueTask DisposeAsync() => _fake.DisposeAsync();

    protected override void PassTime() => _clock.Advance(TimeSpan.FromMilliseconds(10));
}
