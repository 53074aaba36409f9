// Owns the meters of one store, and the running values of their instruments and those of the whole process: of meters
// whose name starts with "Kv." or is one of .NET's own named here.
// Recording allocates, so requests are counted by RequestMetrics instead.
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using Prometheus;

namespace Kv.Server.Metrics;

/// <summary>Makes meters, listens to them and renders what they hold.</summary>
internal sealed class MetricsCollector : IMeterFactory
{
    public static readonly double[] Bounds =
        [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    private static readonly string[] RuntimeMeters = ["System.Runtime", "Microsoft.AspNetCore.Server.Kestrel"];

    private readonly MeterListener _listener = new();
    private readonly Lock _observing = new();
    private readonly ConcurrentQueue<Meter> _meters = new();
    private readonly CollectorRegistry _recorded = new();

    /// <summary>New for each scrape: a series that is no longer reported must not keep its last value.</summary>
    private CollectorRegistry _observed = new();

    public MetricsCollector()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            // Not those of other stores in the process: with all listening to all, a start costs their number cubed.
            string meter = instrument.Meter.Name;
            if ((instrument.Meter.Scope ?? this) == this
                && (meter.StartsWith("Kv.", StringComparison.Ordinal)
                    || RuntimeMeters.Contains(meter, StringComparer.Ordinal)))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<byte>((i, value, tags, _) => Record(i, value, tags));
        _listener.SetMeasurementEventCallback<short>((i, value, tags, _) => Record(i, value, tags));
        _listener.SetMeasurementEventCallback<int>((i, value, tags, _) => Record(i, value, tags));
        _listener.SetMeasurementEventCallback<long>((i, value, tags, _) => Record(i, value, tags));
        _listener.SetMeasurementEventCallback<float>((i, value, tags, _) => Record(i, value, tags));
        _listener.SetMeasurementEventCallback<double>((i, value, tags, _) => Record(i, value, tags));
        _listener.SetMeasurementEventCallback<decimal>((i, value, tags, _) => Record(i, (double)value, tags));
        _listener.Start();
    }

    /// <summary>A meter of this store, which ends with the collector.</summary>
    public Meter Create(MeterOptions options)
    {
        var meter = new Meter(options.Name, options.Version, options.Tags, scope: this);
        _meters.Enqueue(meter);
        return meter;
    }

    public static async Task<string> RenderAsync(CollectorRegistry registry)
    {
        using var text = new MemoryStream();
        await registry.CollectAndExportAsTextAsync(text);
        return Encoding.UTF8.GetString(text.GetBuffer(), 0, (int)text.Length);
    }

    /// <summary>The instrument's name in Prometheus.</summary>
    public static string NameOf(Instrument instrument)
    {
        string name = Clean(instrument.Name);
        string unit = instrument.Unit switch
        {
            "By" => "_bytes",
            "s" => "_seconds",
            "ms" => "_milliseconds",
            _ => "",
        };
        return name + (name.EndsWith(unit, StringComparison.Ordinal) ? "" : unit)
            + (IsCounter(instrument) ? "_total" : "");
    }

    public async Task<string> RenderAsync()
    {
        CollectorRegistry observed = new();
        lock (_observing)
        {
            _observed = observed;
            _listener.RecordObservableInstruments();
        }

        return await RenderAsync(observed) + await RenderAsync(_recorded);
    }

    public void Dispose()
    {
        _listener.Dispose();
        while (_meters.TryDequeue(out Meter? meter))
        {
            meter.Dispose();
        }
    }

    private void Record(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        KeyValuePair<string, object?>[] labels = [.. tags.ToArray().OrderBy(tag => tag.Key, StringComparer.Ordinal)];
        string[] names = [.. labels.Select(static tag => Clean(tag.Key))];
        string[] values = [.. labels.Select(tag => Convert.ToString(tag.Value, CultureInfo.InvariantCulture) ?? "")];
        MetricFactory metrics = Prometheus.Metrics.WithCustomRegistry(instrument.IsObservable ? _observed : _recorded);
        (string name, string help) = (NameOf(instrument), instrument.Description ?? "");
        if (IsHistogram(instrument))
        {
            metrics.CreateHistogram(name, help, names, new HistogramConfiguration { Buckets = Bounds })
                .WithLabels(values).Observe(value, Exemplar.None);
        }
        else if (IsCounter(instrument))
        {
            metrics.CreateCounter(name, help, names).WithLabels(values).Inc(Math.Max(0, value), Exemplar.None);
        }
        else if (instrument.IsObservable || IsGauge(instrument))
        {
            metrics.CreateGauge(name, help, names).WithLabels(values).Set(value);
        }
        else
        {
            metrics.CreateGauge(name, help, names).WithLabels(values).Inc(value);
        }
    }

    private static string Clean(string name) =>
        string.Concat(name.Select(static c => char.IsAsciiLetterOrDigit(c) ? c : '_'));

    private static bool IsHistogram(Instrument instrument) =>
        KindOf(instrument).StartsWith("Histogram", StringComparison.Ordinal);

    private static bool IsGauge(Instrument instrument) =>
        KindOf(instrument).StartsWith("Gauge", StringComparison.Ordinal);

    private static bool IsCounter(Instrument instrument) =>
        KindOf(instrument).StartsWith("Counter", StringComparison.Ordinal)
        || KindOf(instrument).StartsWith("ObservableCounter", StringComparison.Ordinal);

    private static string KindOf(Instrument instrument) => instrument.GetType().Name;
}
