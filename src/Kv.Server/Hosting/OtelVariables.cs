using System.Globalization;

namespace Kv.Server.Hosting;

/// <summary>The OTEL_* variables that a store follows. The SDK silently ignores others, and wrong values.</summary>
internal static class OtelVariables
{
    /// <summary>They follow OTEL_EXPORTER_OTLP_ or OTEL_EXPORTER_OTLP_TRACES_.</summary>
    public static readonly string[] ExporterSettings =
    [
        "ENDPOINT", "PROTOCOL", "HEADERS", "TIMEOUT", "COMPRESSION", "CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY",
    ];

    private static readonly string[] Samplers = ["always_on", "always_off", "traceidratio"];

    /// <summary>Null = the variable applies, or is none of OpenTelemetry's. The text never holds the value.</summary>
    public static string? WhyIdle(string name, string value, bool exports) => name switch
    {
        _ when !name.StartsWith("OTEL_", StringComparison.Ordinal) => null,
        "OTEL_TRACES_EXPORTER" => OneOf(value, "otlp", "none"),
        "OTEL_METRICS_EXPORTER" or "OTEL_LOGS_EXPORTER" => OneOf(value, "none"),
        "OTEL_SDK_DISABLED" => OneOf(value, "true", "false"),
        _ when !exports => "the store exports no traces; see OTEL_EXPORTER_OTLP_ENDPOINT and OTEL_TRACES_EXPORTER",
        _ => WhyNotFollowed(name["OTEL_".Length..].Replace("OTLP_TRACES_", "OTLP_", StringComparison.Ordinal), value),
    };

    private static string? WhyNotFollowed(string name, string value) => name switch
    {
        "SERVICE_NAME" or "RESOURCE_ATTRIBUTES" => null,
        "EXPORTER_OTLP_PROTOCOL" => OneOf(value, "grpc", "http/protobuf"),
        "EXPORTER_OTLP_COMPRESSION" => OneOf(value, "gzip", "none"),
        "PROPAGATORS" => OneOf(value, "tracecontext"),
        "TRACES_SAMPLER" => OneOf(value, [.. Samplers, .. Samplers.Select(static one => $"parentbased_{one}")]),
        "TRACES_SAMPLER_ARG" =>
            double.TryParse(value, CultureInfo.InvariantCulture, out double ratio) && ratio is >= 0 and <= 1
                ? null
                : "it needs a number from 0 to 1",
        "EXPORTER_OTLP_TIMEOUT" or "BSP_EXPORT_TIMEOUT" or "BSP_MAX_EXPORT_BATCH_SIZE" or "BSP_MAX_QUEUE_SIZE"
            or "BSP_SCHEDULE_DELAY" or "ATTRIBUTE_COUNT_LIMIT" or "ATTRIBUTE_VALUE_LENGTH_LIMIT"
            or "SPAN_ATTRIBUTE_COUNT_LIMIT" or "SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT" =>
            int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out _) ? null : "it needs an integer",
        _ when ExporterSettings.Any(setting => name == $"EXPORTER_OTLP_{setting}") => null,
        _ when name.StartsWith("DOTNET_EXPERIMENTAL_OTLP_", StringComparison.Ordinal) => null,
        _ => "the store exports only traces, and does not read this variable",
    };

    private static string? OneOf(string value, params string[] allowed) =>
        allowed.Contains(value.Trim(), StringComparer.OrdinalIgnoreCase)
            ? null
            : $"the store supports only {string.Join(", ", allowed)}";
}
