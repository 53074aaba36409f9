using Kv.Protocol;
using Kv.Protocol.V1;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Kv.Client.Services;

/// <summary>
/// Healthy when a read is answered by the leader of the key's region, which has to prove that it still leads.
/// Degraded while background work of the client is failing, or the cluster is read-only for maintenance. A former
/// primary fails the check, since another site has newer data.
/// </summary>
internal sealed class KvHealthCheck(IKvClient client) : IHealthCheck
{
    private const int CausesMax = 10;

    // A cluster that is well answers in milliseconds; an election after a lost store takes two seconds.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    // Whether it exists does not matter.
    private static readonly ReadOnlyMemory<byte> Key = "health"u8.ToArray();

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (context.Registration is not { Timeout.Ticks: > 0 })
        {
            patience.CancelAfter(Patience);
        }

        try
        {
            string success = await ProbeAsync(patience.Token).ConfigureAwait(false);
            WriteMode? mode = await FindWriteModeAsync(patience.Token).ConfigureAwait(false);
            bool acceptsSite = KvClient.Inside(client)?.Options.AnySite == true && mode?.Kind != WriteModeKind.Demoted;
            if (!acceptsSite && WriteModes.WhyNotPrimary(mode) is { } why)
            {
                return Failed(why, error: null);
            }

            return mode?.Kind == WriteModeKind.Maintenance
                ? HealthCheckResult.Degraded(WriteModes.WhyReadOnly(mode))
                : OfBackgroundWork(success);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            KvClient? inner = KvClient.Inside(client);
            string cause = (inner?.Sites?.WhyWaiting() ?? inner?.LastFailure) is { } failure ? $" ({failure})" : "";
            return Failed($"no read succeeded within {Patience.TotalSeconds} s{cause}", error: null);
        }
        catch (KvAccessDeniedException denial) when (!denial.IsUnauthenticated)
        {
            return OfBackgroundWork("a store accepted the credentials, whose user has no rights");
        }
        catch (KvException e)
        {
            return Failed(e.Message, e);
        }

        HealthCheckResult Failed(string why, Exception? error) =>
            new(context.Registration.FailureStatus, why, error);
    }

    /// <summary>Returns what has succeeded. A denial needs no quorum, but the placement leader does.</summary>
    private async Task<string> ProbeAsync(CancellationToken cancellationToken)
    {
        try
        {
            await client.ExistsAsync(Key, options: null, cancellationToken).ConfigureAwait(false);
            return "a read succeeded";
        }
        catch (KvAccessDeniedException denial) when (!denial.IsUnauthenticated)
        {
            await client.StoresAsync(cancellationToken).ConfigureAwait(false);
            return "placement responded; the user may not read the key 'health'";
        }
    }

    /// <summary>Null = the cluster has none, or does not tell it.</summary>
    private async Task<WriteMode?> FindWriteModeAsync(CancellationToken cancellationToken)
    {
        if (KvClient.Inside(client) is not { Sites: not null } inner)
        {
            return null;
        }

        var lookup = new Core.RoutesOperation { StoresOnly = true, AsksForSite = true };
        await inner.RunAsync(lookup, cancellationToken).ConfigureAwait(false);
        return lookup.Routes!.Site?.Mode;
    }

    private HealthCheckResult OfBackgroundWork(string whyHealthy)
    {
        KeyValuePair<Core.BackgroundWork, Exception>[] failing = KvClient.Inside(client)?.Degraded.ToArray() ?? [];
        IEnumerable<string> causes = failing.Take(CausesMax).Select(static one => $"{one.Key}: {one.Value.Message}");
        return failing.Length == 0
            ? HealthCheckResult.Healthy(whyHealthy)
            : HealthCheckResult.Degraded(string.Join("; ", causes), failing[0].Value);
    }
}
