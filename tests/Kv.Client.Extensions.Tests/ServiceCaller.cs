using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Client.Extensions.Tests;

/// <summary>An HTTP client with service discovery, which reports a request's target and sends nothing.</summary>
internal sealed class ServiceCaller : IAsyncDisposable
{
    public ServiceCaller(IKvClient client, string prefix = "svc/")
    {
        IServiceCollection services = new ServiceCollection().AddSingleton(client).AddKvServiceDiscovery(prefix)
            .AddSingleton<IConfiguration>(new ConfigurationManager());
        services.AddHttpClient("").AddServiceDiscovery().ConfigurePrimaryHttpMessageHandler(() => new TargetHandler());
        Services = services.BuildServiceProvider();
    }

    public ServiceProvider Services { get; }

    public Task<string> TargetOfAsync(string url) => Services.GetRequiredService<HttpClient>().GetStringAsync(url);

    public Task WaitForTargetAsync(string url, string expected) =>
        Wait.UntilAsync(async () => await TargetOfAsync(url) is var target && target == expected ? null : target);

    public ValueTask DisposeAsync() => Services.DisposeAsync();

    private sealed class TargetHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage { Content = new StringContent(request.RequestUri!.Authority) });
    }
}
