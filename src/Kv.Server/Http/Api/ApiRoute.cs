using Kv.Store.Sharing;

namespace Kv.Server.Http.Api;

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

    public static readonly ApiRoute[] All =
    [
        new("GET", "/v1/keys/", "get", KeyRoutes.GetAsync) { ResponseCopies = MessageCost.ResponseCopies },
        new("PUT", "/v1/keys/", "put", KeyRoutes.PutAsync, "ttl_ms"),
        new("DELETE", "/v1/keys/", "delete", KeyRoutes.DeleteAsync),
        new("POST", "/v1/add/", "add", KeyRoutes.AddAsync, "by", "ttl_ms"),
        new("POST", "/v1/sequences/", "sequence", KeyRoutes.SequenceAsync, "count"),
        new("GET", "/v1/scan", "scan", BatchRoutes.ScanAsync,
            "prefix", "start", "end", "limit", "reverse", "keys_only", "continuation", "delimiter"),
        new("DELETE", "/v1/range", "delete_range", BatchRoutes.DeleteRangeAsync, "prefix", "start", "end", "all"),
        new("POST", "/v1/multi-get", "multi_get", BatchRoutes.MultiGetAsync),
        new("POST", "/v1/batch", "batch", IndependentCalls.RunAsync),
        new("POST", "/v1/read", "read", TransactionRoutes.ReadAsync),
        new("POST", "/v1/transact", "transact", TransactionRoutes.CommitAsync),
        new("POST", "/v1/locks/", "lock", LockRoutes.AcquireAsync, "ttl_ms", "wait_ms", "owner", "fair"),
        new("PUT", "/v1/locks/", "renew", LockRoutes.RenewAsync, "token", "ttl_ms") { IsUrgent = true },
        new("DELETE", "/v1/locks/", "unlock", LockRoutes.ReleaseAsync, "token") { IsUrgent = true },
        new("GET", "/v1/watch", "watch", WatchRoute.RunAsync,
            "prefix", "start", "end", "from_now", "keys_only", "cursor", "heartbeat_ms") { IsStream = true },
        new("GET", "/v1/cluster", "cluster", ClusterRoute.DescribeAsync) { IsUrgent = true },
        new("GET", "/v1/openapi.json", "openapi", HttpApi.DescribeAsync),
    ];

    /// <summary>Whether it passes when its tenant's other requests are rejected.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>Whether it responds with server-sent events.</summary>
    public bool IsStream { get; init; }

    /// <summary>How often its response is in memory.</summary>
    public int ResponseCopies { get; init; } = JsonCopies;

    public bool HasKey => Path[^1] == '/';

    public bool HasBody => Operation is "put" or "multi_get" or "batch" or "read" or "transact";

    public string[] Parameters => field ??= HasKey ? [.. Query, "key", "timeout_ms"]
        : Operation is "watch" or "cluster" or "openapi" ? Query
        : [.. Query, "timeout_ms"];

    public bool Matches(string path) => HasKey ? path.StartsWith(Path, StringComparison.Ordinal) : path == Path;
}
