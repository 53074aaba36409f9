using Kv.Store.Sharing;

namespace Kv.Server.Http.Api;

internal enum RouteBody
{
    None,
    Value,
    Json,

    /// <summary>The route's parameters, in the form of a query. A URL has no room for long keys and cursors.</summary>
    Form,
}

/// <summary>A route of the HTTP API. A test compares this table with openapi.json.</summary>
/// <param name="Method">A GET also serves HEAD.</param>
/// <param name="Path">After a final slash follows the key.</param>
/// <param name="Operation">Its name in metrics and traces.</param>
/// <param name="Run">Sends the response, or throws.</param>
/// <param name="Query">Its own parameters.</param>
internal sealed record ApiRoute(
    string Method, string Path, string Operation, Func<ApiRequest, Task> Run, params string[] Query)
{
    /// <summary>Keys and values are in memory as bytes, as text, and escaped in a growing buffer.</summary>
    public const int JsonCopies = 6;

    private static readonly string[] StreamParameters =
        ["prefix", "start", "end", "limit", "reverse", "keys_only", "continuation", "delimiter", "packed"];

    private static readonly string[] ScanParameters = [.. StreamParameters, "look_ahead", "view"];

    private static readonly string[] CountParameters = ["prefix", "start", "end", "partial"];

    private static readonly string[] WatchParameters = ["prefix", "start", "end", "from_now", "keys_only", "cursor"];

    public static readonly ApiRoute[] All =
    [
        new("GET", "/v1/keys/", "get", KeyRoutes.GetAsync) { ResponseCopies = MessageCost.ResponseCopies },
        new("PUT", "/v1/keys/", "put", KeyRoutes.PutAsync, "ttl_ms") { Body = RouteBody.Value },
        new("DELETE", "/v1/keys/", "delete", KeyRoutes.DeleteAsync),
        new("POST", "/v1/add/", "add", KeyRoutes.AddAsync, "by", "ttl_ms"),
        new("POST", "/v1/sequences/", "sequence", KeyRoutes.SequenceAsync, "count"),
        .. OfQueryOrForm("/v1/scan", "scan", ScanRoutes.ScanAsync, ScanParameters),
        .. OfQueryOrForm("/v1/scan-stream", "scan_stream", ScanRoutes.StreamAsync, StreamParameters),
        .. OfQueryOrForm("/v1/count", "count", ScanRoutes.CountAsync, CountParameters),
        new("DELETE", "/v1/range", "delete_range", BatchRoutes.DeleteRangeAsync, "prefix", "start", "end", "all"),
        OfJson("/v1/multi-get", "multi_get", BatchRoutes.MultiGetAsync),
        OfJson("/v1/multi-put", "multi_put", BatchRoutes.MultiPutAsync),
        OfJson("/v1/multi-delete", "multi_delete", BatchRoutes.MultiDeleteAsync),
        OfJson("/v1/batch", "batch", IndependentCalls.RunBatchAsync, "packed"),
        OfJson("/v1/read", "read", TransactionRoutes.ReadAsync),
        OfJson("/v1/transact", "transact", TransactionRoutes.CommitAsync),
        new("POST", "/v1/locks/", "lock", LockRoutes.AcquireAsync, "ttl_ms", "wait_ms", "owner", "fair"),
        new("PUT", "/v1/locks/", "renew", LockRoutes.RenewAsync, "token", "ttl_ms") { IsUrgent = true },
        new("DELETE", "/v1/locks/", "unlock", LockRoutes.ReleaseAsync, "token") { IsUrgent = true },
        OfJson("/v1/acquire", "acquire", LockRoutes.PollAsync, "wait_ms"),
        OfJson("/v1/renew", "renew_all", IndependentCalls.RunRenewalsAsync) with { IsUrgent = true },
        OfJson("/v1/jobs", "poll_jobs", JobRoutes.PollAsync, "wait_ms"),
        OfJson("/v1/views/open", "open_view", ViewRoutes.OpenAsync),
        OfJson("/v1/views/keep", "keep_view", ViewRoutes.KeepAsync),
        OfJson("/v1/views/close", "close_view", ViewRoutes.CloseAsync),
        new("GET", "/v1/watch", "watch", WatchRoute.RunAsync, [.. WatchParameters, "heartbeat_ms"]) { IsStream = true },
        new("POST", "/v1/watch", "watch", WatchRoute.RunAsLinesAsync, WatchParameters) { Body = RouteBody.Form },
        new("GET", "/v1/cluster", "cluster", ClusterRoute.DescribeAsync) { IsUrgent = true },
        new("GET", "/v1/openapi.json", "openapi", HttpApi.DescribeAsync),
    ];

    public RouteBody Body { get; init; }

    /// <summary>Whether it passes when its tenant's other requests are rejected.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>Whether it responds with server-sent events.</summary>
    public bool IsStream { get; init; }

    /// <summary>How often its response is in memory.</summary>
    public int ResponseCopies { get; init; } = JsonCopies;

    public bool HasKey => Path[^1] == '/';

    public bool TakesHeartbeats => Body is RouteBody.Json or RouteBody.Form;

    public string[] Parameters => field ??= HasKey ? [.. Query, "key", "timeout_ms"]
        : Operation is "watch" or "cluster" or "openapi" ? Query
        : [.. Query, "timeout_ms"];

    public bool Matches(string path) => HasKey ? path.StartsWith(Path, StringComparison.Ordinal) : path == Path;

    private static ApiRoute[] OfQueryOrForm(
        string path, string operation, Func<ApiRequest, Task> run, string[] query) =>
        [new("GET", path, operation, run, query), new("POST", path, operation, run, query) { Body = RouteBody.Form }];

    private static ApiRoute OfJson(string path, string operation, Func<ApiRequest, Task> run, params string[] query) =>
        new("POST", path, operation, run, query) { Body = RouteBody.Json };
}
