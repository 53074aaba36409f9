using Kv.Server.Options;
using Kv.Server.Requests;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Kv.Server.Hosting;

/// <summary>Exports the store's spans by OTLP, as the standard OTEL_* variables say.</summary>
internal static class TraceExport
{
    /// <summary>Null = no variable asks for an export. Disposing it sends what is left.</summary>
    public static IDisposable? Start(ServerOptions options, ILogger log)
    {
        string? endpoint = Variable("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") ?? Variable("OTEL_EXPORTER_OTLP_ENDPOINT");
        string exporter = Variable("OTEL_TRACES_EXPORTER") ?? (endpoint is null ? "none" : "otlp");
        bool exports =
            exporter.Split(',', StringSplitOptions.TrimEntries).Contains("otlp", StringComparer.OrdinalIgnoreCase);
        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Order(StringComparer.Ordinal))
        {
            if (Variable(name) is { } value
                && (OtelVariables.WhyIdle(name, value, exports) ?? OtelVariables.WhyIdleBeside(name, Variable))
                    is { } why)
            {
                log.LogWarning("{Variable} has no effect: {Why}", name, why);
            }
        }

        if (!exports)
        {
            return null;
        }

        // The variables may be meant for other programs, so they never keep a store from starting.
        try
        {
            return endpoint is null || new Uri(endpoint).Scheme is "http" or "https"
                ? Build(options)
                : throw new FormatException("the endpoint is no URL such as http://collector:4317");
        }
        catch (Exception e) when (e is FormatException or ArgumentException or NotSupportedException or IOException
            or InvalidOperationException or UnauthorizedAccessException
            or System.Security.Cryptography.CryptographicException)
        {
            log.LogWarning("traces are not exported; correct the OTEL_EXPORTER_OTLP variables: {Why}", e.Message);
            return null;
        }
    }

    private static TracerProvider Build(ServerOptions options)
    {
        // AddOtlpExporter reads only the variables for all signals.
        foreach (string name in OtelVariables.ExporterSettings)
        {
            if (Variable($"OTEL_EXPORTER_OTLP_TRACES_{name}") is { } value)
            {
                Environment.SetEnvironmentVariable($"OTEL_EXPORTER_OTLP_{name}", value);
            }
        }

        return Sdk.CreateTracerProviderBuilder()
            .AddSource(StoreSpans.Name)
            .ConfigureResource(resource => resource
                .AddService("kvserver", serviceVersion: ProductVersion.Current, serviceInstanceId: options.PeerAddress)
                .AddEnvironmentVariableDetector())
            .AddOtlpExporter(static otlp =>
            {
                // The endpoint of one signal is used as it is, without /v1/traces appended.
                if (Variable("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") is { } exact)
                {
                    otlp.Endpoint = new Uri(exact);
                }
            })
            .Build();
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
