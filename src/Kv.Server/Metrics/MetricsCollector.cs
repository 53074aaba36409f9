// Owns the meters of one store, and the running values of their instruments and those of the whole process: of meters
// whose name starts with "Kv." or is one of .NET's own named here.
// Recording looks a series up by its tags, so requests are counted by RequestMetrics instead.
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

    /// <summary>By the hash of instrument and tags. Kestrel and the store's client record for every call.</summary>
    private readonly ConcurrentDictionary<int, Series> _series = [];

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
        int hash = instrument.GetHashCode();
        foreach ((string key, object? tag) in tags)
        {
            hash = HashCode.Combine(hash, key.Length, tag);
        }

        if (!_series.TryGetValue(hash, out Series? series) || !series.Is(instrument, tags))
        {
            series = new Series(instrument, [.. tags], Open(instrument, [.. tags]));
            if (!instrument.IsObservable)
            {
                _series[hash] = series;
            }
        }

        series.Record(value);
    }

    private Action<double> Open(Instrument instrument, KeyValuePair<string, object?>[] tags)
    {
        KeyValuePair<string, object?>[] labels = [.. tags.OrderBy(tag => tag.Key, StringComparer.Ordinal)];
        string[] names = [.. labels.Select(static tag => Clean(tag.Key))];
        string[] values = [.. labels.Select(tag => Convert.ToString(tag.Value, CultureInfo.InvariantCulture) ?? "")];
        MetricFactory metrics = Prometheus.Metrics.WithCustomRegistry(instrument.IsObservable ? _observed : _recorded);
        (string name, string help) = (NameOf(instrument), instrument.Description ?? "");
        if (IsHistogram(instrument))
        {
            Histogram.Child histogram = metrics
                .CreateHistogram(name, help, names, new HistogramConfiguration { Buckets = Bounds }).WithLabels(values);
            return value => histogram.Observe(value, Exemplar.None);
        }

        if (IsCounter(instrument))
        {
            Counter.Child counter = metrics.CreateCounter(name, help, names).WithLabels(values);
            return value => counter.Inc(Math.Max(0, value), Exemplar.None);
        }

        Gauge.Child gauge = metrics.CreateGauge(name, help, names).WithLabels(values);
        return instrument.IsObservable || IsGauge(instrument) ? gauge.Set : gauge.Inc;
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

    private sealed record Series(Instrument Instrument, KeyValuePair<string, object?>[] Tags, Action<double> Record)
    {
        private static readonly EqualityComparer<KeyValuePair<string, object?>> Same =
            EqualityComparer<KeyValuePair<string, object?>>.Create(
                static (a, b) => a.Key == b.Key && Equals(a.Value, b.Value));

        public bool Is(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
            instrument == Instrument && tags.SequenceEqual(Tags, Same);
    }
}
