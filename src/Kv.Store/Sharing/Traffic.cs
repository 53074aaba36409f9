using Kv.Protocol.V1;

namespace Kv.Store.Sharing;

/// <summary>The requests of one user, or of the callers without a user at one IP address. Thread-safe.</summary>
public sealed class Traffic(string user, string address)
{
    private long _requests;
    private long _requestBytes;
    private long _responseBytes;
    private long _rejections;
    private volatile bool _isForgotten;

    public string User => user;

    public string Address => address;

    /// <summary>The user, or the address after an @, with which no user's name begins.</summary>
    public string Name { get; } = user.Length > 0 ? user : $"@{address}";

    public TrafficTotals Totals => new(
        Volatile.Read(ref _requests),
        Volatile.Read(ref _requestBytes),
        Volatile.Read(ref _responseBytes),
        Volatile.Read(ref _rejections));

    /// <summary>It was idle for long, and its callers have to ask the table again.</summary>
    internal bool IsForgotten { get => _isForgotten; set => _isForgotten = value; }

    /// <summary>Whether the error turns work away, and does not merely send it elsewhere.</summary>
    public static bool IsRejection(RegionError error) => error is { ServerIsBusy.ResponseBytes: 0 }
        or { LogFull: not null } or { DeadlineExceeded: not null } or { InvalidRequest.Denied: not Denial.None };

    public void CountRequest(long bytes)
    {
        Interlocked.Increment(ref _requests);
        Interlocked.Add(ref _requestBytes, bytes);
    }

    public void CountResponse(long bytes)
    {
        if (bytes > 0)
        {
            Interlocked.Add(ref _responseBytes, bytes);
        }
    }

    public void CountRejection() => Interlocked.Increment(ref _rejections);
}
