using Kv.Client;
using Kv.Client.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Orleans.Tests;

public sealed class GrainStorageTests : IAsyncDisposable
{
    private static readonly GrainId Ann = GrainId.Create("cart", "ann");

    private readonly KvFake _fake = new();
    private readonly Providers _silo;

    public GrainStorageTests() => _silo = Providers.On(_fake.Client);

    public async ValueTask DisposeAsync()
    {
        await _silo.DisposeAsync();
        await _fake.DisposeAsync();
    }

    [Fact]
    public async Task SecondActivation_NeitherOverwritesNorClears_WhatItHasNotRead()
    {
        GrainState<Cart> first = await ReadAsync(Ann);
        GrainState<Cart> second = await ReadAsync(Ann);
        await WriteAsync(Ann, first, "apple");
        await ConflictsAsync(second);

        second = await ReadAsync(Ann);
        await WriteAsync(Ann, first, "pear");
        await ConflictsAsync(second);
        await ConflictsAsync(new GrainState<Cart>(new Cart(), "from another provider"));
        Assert.Equal("pear", (await ReadAsync(Ann)).State!.Items);

        async Task ConflictsAsync(GrainState<Cart> stale)
        {
            Exception error =
                await Assert.ThrowsAsync<InconsistentStateException>(() => WriteAsync(Ann, stale, "stale"));
            Assert.Contains("ServiceId=shop ProviderName=Default", error.Message);
            await Assert.ThrowsAsync<InconsistentStateException>(() => _silo.Storage.ClearStateAsync("s", Ann, stale));
        }
    }

    [Fact]
    public async Task ClearedState_IsResetInEveryActivationThatReadsIt_AndOldETagsStayInvalid()
    {
        GrainState<Cart> first = await ReadAsync(Ann);
        await WriteAsync(Ann, first, "apple");
        GrainState<Cart> second = await ReadAsync(Ann);
        GrainState<Cart> old = await ReadAsync(Ann);

        await _silo.Storage.ClearStateAsync("s", Ann, first);
        await _silo.Storage.ReadStateAsync("s", Ann, second);

        Assert.All([first, second], one =>
            Assert.Equal(("nothing", null, false), (one.State!.Items, one.ETag, one.RecordExists)));
        await _silo.Storage.ClearStateAsync("s", Ann, second);
        await WriteAsync(Ann, second, "apple");
        await Assert.ThrowsAsync<InconsistentStateException>(() => WriteAsync(Ann, old, "stale"));
    }

    [Fact]
    public async Task WriteWithUnknownOutcome_IsNoConflict_AndKeepsTheETag()
    {
        await using Providers lossy = Providers.On(new LosesOutcomes(_fake.Client));
        GrainState<Cart> state = await ReadAsync(Ann);
        await WriteAsync(Ann, state, "apple");
        string? eTag = state.ETag;
        state.State!.Items = "pear";

        await Assert.ThrowsAsync<KvUndeterminedException>(() => lossy.Storage.WriteStateAsync("s", Ann, state));

        Assert.Equal(eTag, state.ETag);
        Assert.Equal("pear", (await ReadAsync(Ann)).State!.Items);
    }

    [Fact]
    public async Task NamesWithSeparators_HaveKeysOfTheirOwn()
    {
        (string Type, string Key, string State)[] names =
        [
            ("cart", "a/b", "c"), ("cart", "a", "b/c"), ("cart/a", "b", "c"), ("cart", "a%2Fb", "c"),
            ("cart", "ä +", ""),
        ];

        foreach ((string type, string key, string name) in names)
        {
            await _silo.Storage.WriteStateAsync(name, GrainId.Create(type, key), new GrainState<Cart>(new Cart()));
        }

        Assert.Equal(
            ["cart%2Fa/b/c", "cart/%C3%A4%20%2B/", "cart/a%252Fb/c", "cart/a%2Fb/c", "cart/a/b%2Fc"],
            await _fake.Client.ScanPrefixAsync("").Select(row => row.KeyText.Replace("orleans/shop/state/Default/", ""))
                .ToListAsync());
    }

    [Fact]
    public async Task AnotherService_HasItsOwnState()
    {
        await using Providers other = Providers.On(_fake.Client, service: "shop/state");
        await WriteAsync(Ann, await ReadAsync(Ann), "apple");
        var state = new GrainState<Cart>();

        await other.Storage.ReadStateAsync("s", Ann, state);

        Assert.False(state.RecordExists);
    }

    [Fact]
    public async Task StateThatCouldNotBeReadBack_IsNotWritten()
    {
        await using var silo = new Providers(builder => builder
            .AddKvGrainStorageAsDefault(options => options.GrainStorageSerializer = new OnlyWrites())
            .Services.AddSingleton<IKvClient>(_fake.Client));

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => silo.Storage.WriteStateAsync("s", Ann, new GrainState<Cart>(new Cart())));

        Assert.Contains("[GenerateSerializer]", error.Message);
        Assert.Empty(await _fake.Client.ScanPrefixAsync("").ToListAsync());
    }

    [Fact]
    public async Task UnreadableValue_OfATypeThatWasReadableBefore_IsNotWritten()
    {
        var state = new GrainState<Dictionary<Cart, int>>([]);
        await _silo.Storage.WriteStateAsync("s", Ann, state);
        state.State![new Cart()] = 1;

        await Assert.ThrowsAsync<InvalidOperationException>(() => _silo.Storage.WriteStateAsync("s", Ann, state));

        await _silo.Storage.ReadStateAsync("s", Ann, state);
        Assert.Empty(state.State!);
    }

    private async Task<GrainState<Cart>> ReadAsync(GrainId grain)
    {
        var state = new GrainState<Cart>();
        await _silo.Storage.ReadStateAsync("s", grain, state);
        return state;
    }

    private Task WriteAsync(GrainId grain, GrainState<Cart> state, string items)
    {
        state.State!.Items = items;
        return _silo.Storage.WriteStateAsync("s", grain, state);
    }

    private sealed class OnlyWrites : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => new("{}");

        public T Deserialize<T>(BinaryData input) => throw new NotSupportedException("the type is not allowed");
    }

    private sealed class LosesOutcomes(IKvClient inner) : DelegatingKvClient(inner)
    {
        public override async ValueTask<ConditionalReceipt> CompareAndPutAsync(
            KvBytes key, KvExpectation expected, KvBytes value, CancellationToken cancellationToken = default)
        {
            await base.CompareAndPutAsync(key, expected, value, cancellationToken);
            throw new KvUndeterminedException("the response was lost");
        }
    }
}
