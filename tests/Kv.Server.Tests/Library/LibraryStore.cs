using System.Text.Json.Nodes;
using Kv.Client;

namespace Kv.Server.Tests.Library;

/// <summary>A store with default settings and several regions, called as a client library calls it.</summary>
public sealed class LibraryStore : IAsyncLifetime
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    internal RunningServer Server { get; } = new(
        "unused", TestPorts.Addresses(3), "--engine", "memory", "--set", "cluster.initialSplitKeys=ls/b/2,ls/c/,m,t/5");

    public KvClient Kv => field ??= new(
        new KvClientOptions { Seeds = [Server.Options.ClientAddress], OperationTimeout = TimeSpan.FromMinutes(2) });

    public HttpClient Http => field ??= new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new Uri($"http://{Server.Options.ClientAddress}/v1/"),
        DefaultRequestHeaders = { { "Sec-Kv-Client", "tests" } },
        Timeout = Timeout.InfiniteTimeSpan,
    };

    public async ValueTask InitializeAsync() => await Kv.PutAsync("ready", "");

    /// <summary>Returns the status and the JSON of each line. The body has ' in place of a quote.</summary>
    public async Task<(int Status, JsonNode[] Lines)> PostAsync(
        string route, string body, string? idempotencyKey = null)
    {
        string target = $"{route}{(route.Contains('?') ? '&' : '?')}timeout_ms=60000";
        using var request = new HttpRequestMessage(HttpMethod.Post, target);
        request.Content = new StringContent(body.Replace('\'', '"'));
        if (idempotencyKey is not null)
        {
            request.Headers.Add("Idempotency-Key", idempotencyKey);
        }

        using HttpResponseMessage response = await Http.SendAsync(request, Token);
        string[] lines =
            (await response.Content.ReadAsStringAsync(Token)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return ((int)response.StatusCode, [.. lines.Select(static line => JsonNode.Parse(line)!)]);
    }

    /// <summary>Returns the only line of the response.</summary>
    public async Task<JsonNode> CallAsync(string route, string body, string? idempotencyKey = null) =>
        (await PostAsync(route, body, idempotencyKey)).Lines.SingleOrDefault() ?? new JsonObject();

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await Kv.DisposeAsync();
        await Server.DisposeAsync();
    }
}
