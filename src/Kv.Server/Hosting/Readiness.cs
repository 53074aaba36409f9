using Grpc.Health.V1;
using Grpc.HealthCheck;

namespace Kv.Server.Hosting;

/// <summary>Whether this store serves and is ready, and if not, why. Safe from any thread.</summary>
internal sealed class Readiness
{
    /// <summary>It is a store of a cluster, and opens what it has: it serves in a moment.</summary>
    public const string Starting = "starting";

    /// <summary>How the reason of a store that stops begins.</summary>
    public const string Stopping = "stopping";

    private readonly Lock _lock = new();
    private volatile string? _whyNotServing = Starting;
    private volatile string? _whyBehind = Starting;
    private volatile string? _whyLeaving;

    public Readiness() => Publish();

    /// <summary>The gRPC health service, which answers as <see cref="WhyNot"/> does.</summary>
    public HealthServiceImpl Health { get; } = new();

    /// <summary>Receives each new <see cref="WhyNotServing"/>.</summary>
    public Action<string?>? OnState { get; init; }

    /// <summary>Null = the store accepts requests.</summary>
    public string? WhyNotServing => _whyNotServing;

    /// <summary>Null = the store serves, is in contact with its cluster, and has caught up.</summary>
    public string? WhyNot => _whyNotServing ?? _whyLeaving ?? _whyBehind;

    public void Set(string? whyNotServing)
    {
        _whyNotServing = whyNotServing;
        Publish();
        OnState?.Invoke(whyNotServing);
    }

    /// <summary>Takes the store's own verdict on its contact and its replicas.</summary>
    public void SetBehind(string? why)
    {
        _whyBehind = why;
        Publish();
    }

    /// <summary>The store still serves, but other stores must not count on it for a quorum.</summary>
    public void SetAboutToStop(bool isAboutToStop)
    {
        _whyLeaving = isAboutToStop ? "it is about to stop" : null;
        Publish();
    }

    private void Publish()
    {
        lock (_lock)
        {
            HealthCheckResponse.Types.ServingStatus status = WhyNot is null
                ? HealthCheckResponse.Types.ServingStatus.Serving
                : HealthCheckResponse.Types.ServingStatus.NotServing;
            Health.SetStatus("", status);
            Health.SetStatus("kv.v1.Kv", status);
            Health.SetStatus("kv.v1.Gateway", status);
        }
    }
}
