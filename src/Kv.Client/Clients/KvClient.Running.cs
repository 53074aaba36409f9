using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Kv.Client.Core;
using Kv.Protocol;

namespace Kv.Client;

// How every operation is handed to the pump and waited for: cancellation, traces, a client that was closed.
public sealed partial class KvClient
{
    /// <summary>The newest time that a region has reported, in microseconds.</summary>
    internal ulong RegionTime => Pump.Session.NewestRegionTime;

    internal KeyTurns Turns => _pumps.Turns;

    /// <summary>The pump of the site that the client uses now.</summary>
    internal ClientPump Pump => _pumps.Current;

    /// <inheritdoc cref="Hosting.ClientPumps.Follower"/>
    internal SiteFollower? Sites => _pumps.Follower;

    /// <summary>The internal error that has stopped the client; null = none.</summary>
    internal KvException? Fault => _pumps.Fault;

    /// <inheritdoc cref="ClientPump.LastFailure"/>
    internal string? LastFailure => Pump.LastFailure;

    /// <summary>The background work that is failing now, with the causes.</summary>
    internal ConcurrentDictionary<BackgroundWork, Exception> Degraded { get; } = [];

    /// <summary>The client inside any decorators; null = it is another implementation.</summary>
    internal static KvClient? Inside(IKvClient client) =>
        client is DelegatingKvClient decorator ? Inside(decorator.Inner) : client as KvClient;

    /// <inheritdoc cref="ClusterLimits.Current"/>
    internal Limits Limits => Pump.Limits.Current;

    internal ReadAhead ReadAhead => LazyInitializer.EnsureInitialized(ref field, () => new ReadAhead(Options.Clock));

    internal ValueTask RunAsync(ClientOperation operation, CancellationToken cancellationToken)
    {
        RequireUsable(cancellationToken);
        return StoreStart.IsAwaited(this) ? StoreStart.ThenRunAsync(this, operation, cancellationToken)
            : Pump.Limits.MayBeTooLowFor(operation) ? LearnLimitsAndRunAsync(operation, cancellationToken)
            : SubmitAsync(operation, cancellationToken);
    }

    internal void RequireUsable(CancellationToken cancellationToken)
    {
        if (_closing is not null)
        {
            throw KvUnavailableException.Closed();
        }

        if (cancellationToken.IsCancellationRequested)
        {
            throw _cancelsAsCanceled
                ? KvOperationCanceledException.BeforeSending(cancellationToken)
                : new OperationCanceledException(cancellationToken);
        }
    }

    /// <summary>Any response brings its store's limits, which a restart may have raised.</summary>
    private async ValueTask LearnLimitsAndRunAsync(ClientOperation operation, CancellationToken cancellationToken)
    {
        try
        {
            var lookup = new RoutesOperation { StoresOnly = true, AcceptsStoreRoutes = true };
            await SubmitAsync(lookup, cancellationToken).ConfigureAwait(false);
        }
        catch (KvTimeoutException) when (Pump.Limits.AreKnown)
        {
            // The limits that were reported last decide.
        }

        RequireUsable(cancellationToken);
        await SubmitAsync(operation, cancellationToken).ConfigureAwait(false);
    }

    private ValueTask SubmitAsync(ClientOperation operation, CancellationToken cancellationToken)
    {
        if (ClientMetrics.Activities.HasListeners())
        {
            return RunTracedAsync(operation, cancellationToken);
        }

        operation.Submit(Pump);
        return cancellationToken.CanBeCanceled
            ? RunCancellableAsync(operation, cancellationToken)
            : operation.WhenCompletedAsync();
    }

    private async ValueTask RunTracedAsync(ClientOperation operation, CancellationToken cancellationToken)
    {
        using Activity? activity = ClientMetrics.Start(operation);
        operation.Span ??= activity is { Recorded: true } ? activity : null;
        try
        {
            operation.Submit(Pump);
            await RunCancellableAsync(operation, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            ClientMetrics.OnError(activity, e, Options.TraceKeys);
            throw;
        }
        finally
        {
            ClientMetrics.OnEnd(activity, operation);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask RunCancellableAsync(ClientOperation operation, CancellationToken cancellationToken)
    {
        CancellationTokenRegistration registration = cancellationToken.UnsafeRegister(
            static target => ((ClientOperation)target!).Cancel(), operation);
        try
        {
            await operation.WhenCompletedAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (operation.WasCancelled && _cancelsAsCanceled)
        {
            throw new KvOperationCanceledException(
                e.Message, e is KvException { MaybeApplied: true }, e, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw;
        }
        finally
        {
            await registration.DisposeAsync().ConfigureAwait(false);
        }
    }
}
