using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests.Conformance;

/// <summary>Two prefixes with a decorator between them. No test may touch the keys around them.</summary>
[Sweep]
public sealed class PrefixConformanceTests : ClientConformance
{
    private static readonly string[] Neighbours = ["a", "t/", "t/1/", "t/10", "t/2/a", "z"];

    private readonly KvFake _fake = new();
    private readonly CountingPuts _decorator;

    public PrefixConformanceTests()
    {
        _decorator = new CountingPuts(_fake.Client.WithPrefix("t/"));
        Kv = _decorator.WithPrefix("1/");
    }

    protected override IKvClient Kv { get; }

    public override async ValueTask InitializeAsync()
    {
        _fake.Split("t/1/m");
        foreach (string key in Neighbours)
        {
            await _fake.Client.PutAsync(key, "theirs", Ct);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        List<KeyValueEntry> rows = await _fake.Client.ScanAsync().ToListAsync();
        await _fake.DisposeAsync();
        Assert.Equal(
            Neighbours.Select(key => (key, "theirs")),
            rows.Where(row => row.KeyText == "t/1/" || !row.KeyText.StartsWith("t/1/", StringComparison.Ordinal))
                .Select(row => (row.KeyText, row.ValueText)));
    }

    [Fact]
    public async Task Decorator_SeesEveryOverloadOfItsMethod()
    {
        await _decorator.PutAsync("1/a", "1", Ct);
        await ((IKvClient)_decorator).PutAsync("1/b", "1", Ct);
        await _decorator.PutJsonAsync("1/c", 1, new PutOptions { TimeToLive = TimeSpan.FromHours(1) }, Ct);

        Assert.Equal(3, _decorator.Count);
    }

    [Fact]
    public async Task Lock_OfAnotherPrefix_FencesWrites()
    {
        KvLock held = await _fake.Client.LockAsync("leader", Ct);
        await Kv.TransactAsync(tx => tx.Require(held), Ct);
        Assert.True((await Kv.BatchAsync(new WriteBatch().Require(held).Put("a", "1"), Ct)).AllApplied);

        await held.DisposeAsync();

        await Assert.ThrowsAsync<KvLockLostException>(() => Kv.TransactAsync(tx => tx.Require(held), Ct));
    }

    private sealed class CountingPuts(IKvClient inner) : DelegatingKvClient(inner)
    {
        public int Count { get; private set; }

        public override ValueTask<WriteReceipt> PutAsync(
            KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default)
        {
            Count++;
            return base.PutAsync(key, value, options, cancellationToken);
        }
    }
}
