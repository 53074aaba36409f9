// Owns what other loops report to the sweeper: keys, and when to look at them. Any thread posts.
// Invariant: a hint is posted after its key was written, and a schedule that misses one is built again.
namespace Kv.Store.Expiring;

/// <summary>The key may have to be removed at this region time.</summary>
internal readonly record struct ExpiryHint(RegionHandle Region, byte[] Key, ulong Due, bool IsLease)
{
    /// <summary>The key was deleted instead, which leaves the record of its TTL behind.</summary>
    public bool IsDelete { get; init; }

    /// <summary>The end of a deleted range that starts at the key.</summary>
    public byte[]? End { get; init; }
}

/// <param name="wake">Wakes the sweeper before its next regular turn.</param>
internal sealed class ExpiryHints(Action wake)
{
    private const int BytesMax = 8 << 20;
    private const int HintBytes = 64;

    private readonly Lock _lock = new();
    private List<ExpiryHint> _hints = [];
    private int _bytes;

    public void Post(ExpiryHint hint)
    {
        // A later schedule reads the key from the engine.
        if (hint.Region.Expiries is not { } schedule)
        {
            return;
        }

        bool isFilling;
        lock (_lock)
        {
            if (_bytes >= BytesMax || Base.Buggify.At("store.expiry.full"))
            {
                schedule.IsIncomplete = true;
                return;
            }

            schedule.HasHadTtls = true;
            _hints.Add(hint);
            _bytes += HintBytes + hint.Key.Length + (hint.End?.Length ?? 0);
            isFilling = _bytes >= BytesMax / 8;
        }

        if (isFilling)
        {
            wake();
        }
    }

    public List<ExpiryHint> Take()
    {
        lock (_lock)
        {
            List<ExpiryHint> taken = _hints;
            _hints = [];
            _bytes = 0;
            return taken;
        }
    }
}
