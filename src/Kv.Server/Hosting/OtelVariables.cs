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
        "OTEL_TRACES_EXPORTER" when exports && value.Contains(',') =>
            "this holds only for the exporters besides otlp; the store exports by otlp",
        "OTEL_TRACES_EXPORTER" => OneOf(value, "otlp", "none"),
        "OTEL_METRICS_EXPORTER" or "OTEL_LOGS_EXPORTER" => OneOf(value, "none"),
        "OTEL_SDK_DISABLED" => OneOf(value, "true", "false"),
        _ when !exports => "the store exports no traces; see OTEL_EXPORTER_OTLP_ENDPOINT and OTEL_TRACES_EXPORTER",
        _ => WhyNotFollowed(name["OTEL_".Length..].Replace("OTLP_TRACES_", "OTLP_", StringComparison.Ordinal), value),
    };

    /// <summary>Null = the other variables allow this one to apply.</summary>
    public static string? WhyIdleBeside(string name, Func<string, string?> read)
    {
        string? Exporter(string setting) =>
            read($"OTEL_EXPORTER_OTLP_TRACES_{setting}") ?? read($"OTEL_EXPORTER_OTLP_{setting}");

        bool usesTls = Exporter("ENDPOINT")?.StartsWith("https:", StringComparison.OrdinalIgnoreCase) == true;
        bool hasRatio = read("OTEL_TRACES_SAMPLER")?.Contains("ratio", StringComparison.OrdinalIgnoreCase) == true;
        return name.Replace("OTLP_TRACES_", "OTLP_", StringComparison.Ordinal) switch
        {
            "OTEL_TRACES_SAMPLER_ARG" when !hasRatio => "OTEL_TRACES_SAMPLER names no sampler with a ratio",
            "OTEL_EXPORTER_OTLP_CERTIFICATE" or "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE"
                or "OTEL_EXPORTER_OTLP_CLIENT_KEY" when !usesTls => "the endpoint does not begin with https://",
            "OTEL_EXPORTER_OTLP_CLIENT_KEY" when Exporter("CLIENT_CERTIFICATE") is null =>
                "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE is missing",
            _ => null,
        };
    }

    private static string? WhyNotFollowed(string name, string value) => name switch
    {
        "SERVICE_NAME" => null,
        "RESOURCE_ATTRIBUTES" => value.Split(',', StringSplitOptions.RemoveEmptyEntries)
            .All(static pair => pair.IndexOf('=') > 0) ? null : "each attribute needs the form name=value",
        "BSP_MAX_EXPORT_BATCH_SIZE" or "BSP_MAX_QUEUE_SIZE" or "BSP_SCHEDULE_DELAY" when value.Trim('0') == "" =>
            "it needs an integer from 1",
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
