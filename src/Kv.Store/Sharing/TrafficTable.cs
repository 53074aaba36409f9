// Owns the traffic of a store's callers, and its recent rates. Invariant: it has a bounded number of rows. Thread-safe.
using System.Collections.Concurrent;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Sharing;

public sealed class TrafficTable(TimeProvider clock)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private const int RowsMax = 10_000;
    private const int RatesMax = 100;
    private const int IdleMsMax = 600_000;

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<(string User, string Address), Row> _rows = [];
    private Instant _markedAt = Instant.Now(clock);
    private Instant _markedBeforeAt = Instant.Now(clock);

    public IEnumerable<Traffic> All => _rows.Values.Select(static row => row.Traffic);

    /// <summary>One of the two is empty.</summary>
    public Traffic Of(string user, string address)
    {
        if (_rows.TryGetValue((user, address), out Row? known))
        {
            return known.Traffic;
        }

        (user, address) = _rows.Count < RowsMax ? (user, address) : ("", "others");
        var row = new Row(new Traffic(user, address)) { ActiveAt = Instant.Now(clock) };
        return _rows.GetOrAdd((user, address), row).Traffic;
    }

    /// <summary>Called once per <see cref="Interval"/>.</summary>
    public void Mark()
    {
        Instant now = Instant.Now(clock);
        lock (_lock)
        {
            (_markedBeforeAt, _markedAt) = (_markedAt, now);
            foreach (((string, string) key, Row row) in _rows)
            {
                (row.MarkedBefore, row.Marked) = (row.Marked, row.Traffic.Totals);
                row.ActiveAt = row.Marked == row.MarkedBefore ? row.ActiveAt : now;
                row.Traffic.IsForgotten = now.MsSince(row.ActiveAt) > IdleMsMax && _rows.TryRemove(key, out _);
            }
        }
    }

    /// <summary>Over the last one to two intervals.</summary>
    public CallerRates Rates()
    {
        Instant now = Instant.Now(clock);
        lock (_lock)
        {
            double seconds = Math.Max(1, now.MsSince(_markedBeforeAt)) / 1e3;
            IEnumerable<CallerRate> rates = _rows.Values
                .Where(static row => row.Traffic.Totals != row.MarkedBefore)
                .Select(row => row.RateOver(seconds));
            return new CallerRates { Busiest = { CallerRanking.Of(rates).Take(RatesMax) } };
        }
    }

    private sealed class Row(Traffic traffic)
    {
        public Traffic Traffic => traffic;

        public TrafficTotals Marked { get; set; }

        public TrafficTotals MarkedBefore { get; set; }

        public Instant ActiveAt { get; set; }

        public CallerRate RateOver(double seconds)
        {
            TrafficTotals totals = traffic.Totals;
            return new CallerRate
            {
                User = traffic.User,
                Address = traffic.Address,
                RequestsPerSecond = (totals.Requests - MarkedBefore.Requests) / seconds,
                RequestBytesPerSecond = (totals.RequestBytes - MarkedBefore.RequestBytes) / seconds,
                ResponseBytesPerSecond = (totals.ResponseBytes - MarkedBefore.ResponseBytes) / seconds,
                RejectionsPerSecond = (totals.Rejections - MarkedBefore.Rejections) / seconds,
            };
        }
    }
}
