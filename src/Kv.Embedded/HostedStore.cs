using Kv.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Embedded;

/// <summary>
/// The store of a host. It starts when it is first resolved, and stops when it is disposed. The client's options depend
/// on it, so the container disposes it after the client and after all that uses the client.
/// </summary>
internal sealed class HostedStore : IHostedLifecycleService, IHealthCheck, IAsyncDisposable, IDisposable
{
    private const string ClientSection = "Kv";

    private static readonly TimeSpan HealthPatience = TimeSpan.FromSeconds(3);

    private readonly IReadOnlyList<string> _seeds = [];
    private readonly KvTlsOptions? _tls;
    private readonly IAsyncDisposable? _store;
    private readonly bool _isTemporary;

    public HostedStore(
        IConfiguration configuration, IHostEnvironment environment, ILoggerFactory loggers, Platform platform,
        TemporaryUse temporary)
    {
        ILogger log = loggers.CreateLogger(StoreLog.Category);
        if (NamesACluster(configuration))
        {
            log.LogInformation("the configuration names a separate cluster, so this instance runs no store");
            return;
        }

        IConfigurationSection section = configuration.GetSection(InstancePlan.Section);
        IsStoreOnly = StoreSettings.FlagOf(section.GetSection(StoreOnlyStart.Key)) == true;
        if (IsStoreOnly)
        {
            log.LogWarning("KvStore:StoreOnly is true, so the application does not start, and only its store runs");
        }

        if (temporary.FindReason(configuration) is { } reason)
        {
            _isTemporary = true;
            log.Log(
                section[TemporaryUse.Key] is null ? LogLevel.Information : LogLevel.Warning,
                "{Reason}, so its store is in memory, and loses all data at the exit", reason);
        }

        if (!platform.HasStore && (_isTemporary || environment.IsDevelopment()))
        {
            (string seeds, _store) = MemoryStore.Start(platform, loggers);
            _seeds = [seeds];
            return;
        }

        InstancePlan plan = _isTemporary
            ? InstancePlan.Temporary(section, environment.ContentRootPath)
            : InstancePlan.Read(section, environment.IsDevelopment(), environment.ContentRootPath);
        _seeds = plan.Seeds;
        _tls = plan.Tls;
        if (plan.Store is null)
        {
            // An instance beyond the members has a plain name. With a port, it was probably meant to be one of them.
            log.Log(
                section["Self"]!.Contains(':') ? LogLevel.Warning : LogLevel.Information,
                "{Self} is not among the members, so this instance is only a client", section["Self"]);
            return;
        }

        Supervisor = new StoreSupervisor(plan, platform, loggers, TimeProvider.System);
        _store = Supervisor;
        log.LogInformation("this instance's store is at {Address}", plan.Seeds[0]);
    }

    /// <summary>Null = this instance runs no store process.</summary>
    public StoreSupervisor? Supervisor { get; }

    /// <summary>See <see cref="StoreOnlyStart"/>.</summary>
    public bool IsStoreOnly { get; }

    /// <summary>Why the members are not one cluster; null = nothing says so. See <see cref="MemberWatch"/>.</summary>
    public string? ClusterConflict { get; set; }

    public void Configure(KvClientOptions options)
    {
        if (_seeds.Count > 0)
        {
            options.Seeds = _seeds;
        }

        // With StoreOnly, code before the host's start must not write either.
        options.StoreStarted = IsStoreOnly ? new TaskCompletionSource().Task : Supervisor?.Started;
        if (_isTemporary)
        {
            // These are for the deployed cluster, and their files may be missing here.
            options.Tls = null;
            options.Token = null;
            options.TokenFile = null;
        }

        if (_tls is not null)
        {
            options.Tls ??= new KvTlsOptions();
            options.Tls.CaFile ??= _tls.CaFile;
            if (options.Tls.CertificateFile is null)
            {
                (options.Tls.CertificateFile, options.Tls.KeyFile) = (_tls.CertificateFile, _tls.KeyFile);
            }
        }
    }

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (Supervisor is null)
        {
            return HealthCheckResult.Healthy("this instance runs no store process");
        }

        string? whyNot = ClusterConflict;
        try
        {
            whyNot ??= await Supervisor.WhyNotReadyAsync(cancellationToken).WaitAsync(HealthPatience, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            whyNot = $"the store has not responded within {HealthPatience.TotalSeconds} s";
        }

        return whyNot is null
            ? HealthCheckResult.Healthy("the store is ready")
            : new HealthCheckResult(context.Registration.FailureStatus, whyNot);
    }

    public Task StartingAsync(CancellationToken cancellationToken) =>
        Supervisor?.Started.WaitAsync(cancellationToken) ?? Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public ValueTask DisposeAsync() => _store?.DisposeAsync() ?? ValueTask.CompletedTask;

#pragma warning disable VSTHRD002 // For a container that is disposed synchronously; nothing here needs its thread.
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private static bool NamesACluster(IConfiguration configuration) =>
        !string.IsNullOrEmpty(configuration[ClientSection] ?? configuration.GetConnectionString(ClientSection))
        || StoreSettings.TextOf(configuration.GetSection($"{ClientSection}:Seeds")) is not null;
}
