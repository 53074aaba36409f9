using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>Orders callers by their load, for stores, kvctl and the dashboard.</summary>
public static class CallerRanking
{
    /// <summary>A batch is one request, and costs as much as many.</summary>
    private const double BytesPerRequest = 1024;

    /// <summary>Adds up the rates of each caller, and returns the busiest first.</summary>
    public static IEnumerable<CallerRate> Of(IEnumerable<CallerRate> rates) => rates
        .GroupBy(static rate => (rate.User, rate.Address), static (caller, parts) => new CallerRate
        {
            User = caller.User,
            Address = caller.Address,
            RequestsPerSecond = parts.Sum(static part => part.RequestsPerSecond),
            RequestBytesPerSecond = parts.Sum(static part => part.RequestBytesPerSecond),
            ResponseBytesPerSecond = parts.Sum(static part => part.ResponseBytesPerSecond),
            RejectionsPerSecond = parts.Sum(static part => part.RejectionsPerSecond),
        })
        .OrderByDescending(static rate =>
            rate.RequestsPerSecond + ((rate.RequestBytesPerSecond + rate.ResponseBytesPerSecond) / BytesPerRequest));
}
