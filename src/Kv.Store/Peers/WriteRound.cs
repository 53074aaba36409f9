using Kv.Base;

namespace Kv.Store.Peers;

/// <summary>
/// The writes that a busy store proposed in one turn. Their messages and syncs are shared by all regions, so the next
/// writes of all regions gather until the first of these is committed (decision 0007).
/// </summary>
internal sealed class WriteRound
{
    /// <summary>Behind fewer writes nobody waits: the store has time for more rounds.</summary>
    public const int WritesMin = 8;

    public const int WaitMsMax = 10;

    /// <summary>So much is worth a round of its own: some hundred small writes.</summary>
    public const long WaitingBytesMax = 128 * 1024;

    private long _waitingBytes;

    /// <summary>Writes gather until then.</summary>
    public Instant Until { get; private set; }

    public void OnProposed(int writes, Instant now)
    {
        if (writes >= WritesMin || (writes > 0 && Buggify.At("store.round.small")))
        {
            Until = now.PlusMs(WaitMsMax);
            _waitingBytes = 0;
        }
    }

    public void OnGathered(int bytes)
    {
        _waitingBytes += bytes;
        if (_waitingBytes >= WaitingBytesMax)
        {
            End();
        }
    }

    public void End() => Until = Instant.Zero;
}
