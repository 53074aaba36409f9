using Kv.Client.Testing;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Kv.Client.Extensions.Tests;

public sealed class ServiceChangeTokenTests
{
    [Fact]
    public async Task Callback_ThatThrows_HidesTheChangeFromNobody_AndDiscoveryContinues()
    {
        await using var fake = new KvFake();
        await fake.Client.PutAsync("svc/cart/a:1", "");
        await using var caller = new ServiceCaller(fake.Client);
        await caller.WaitForTargetAsync("http://cart", "a:1");
        IChangeToken token = await TokenOfCartAsync(caller);
        bool isOtherCalled = false;
        token.RegisterChangeCallback(_ => isOtherCalled = true, state: null);
        token.RegisterChangeCallback(_ => throw new InvalidOperationException("on purpose"), state: null);

        await fake.Client.DeleteAsync("svc/cart/a:1");

        await Wait.UntilAsync(() => token.HasChanged);
        Assert.True(isOtherCalled);
        await fake.Client.PutAsync("svc/cart/b:2", "");
        await caller.WaitForTargetAsync("http://cart", "b:2");
    }

    private static async Task<IChangeToken> TokenOfCartAsync(ServiceCaller caller)
    {
        IServiceEndpointProviderFactory factory = caller.Services.GetServices<IServiceEndpointProviderFactory>()
            .Single(one => one.GetType().Namespace == "Kv.Client");
        Assert.True(ServiceEndpointQuery.TryParse("http://cart", out ServiceEndpointQuery? query));
        Assert.True(factory.TryCreateProvider(query, out IServiceEndpointProvider? provider));
        var builder = new EndpointBuilder();
        await provider.PopulateAsync(builder, TestContext.Current.CancellationToken);
        return Assert.Single(builder.Tokens);
    }

    private sealed class EndpointBuilder : IServiceEndpointBuilder
    {
        public List<IChangeToken> Tokens { get; } = [];

        public IList<ServiceEndpoint> Endpoints { get; } = [];

        public IFeatureCollection Features { get; } = new FeatureCollection();

        public void AddChangeToken(IChangeToken changeToken) => Tokens.Add(changeToken);
    }
}
