using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Reads;

/// <summary>A read between the door and its answer.</summary>
internal sealed class ReadRequest
{
    public required ulong RequestId { get; init; }

    public required IResponseSink Sink { get; init; }

    public required RegionHandle Region { get; init; }

    /// <summary>RegionEpoch.Version the caller was routed by; 0 = whatever it is.</summary>
    public required ulong Version { get; init; }

    public required Instant Deadline { get; init; }

    /// <summary>Any peer may answer: only leadership of the lease kind is asked for otherwise.</summary>
    public required bool AnyPeer { get; init; }

    /// <summary>Internal key of a point read; null for others.</summary>
    public byte[]? Key { get; init; }

    /// <summary>Internal keys of a multi-get; null for others.</summary>
    public byte[][]? Keys { get; init; }

    /// <summary>A get, or multi-get, that leaves values out.</summary>
    public bool ExistsOnly { get; init; }

    /// <summary>A standby, a former primary or a detached copy must not serve it.</summary>
    public bool IsPrimaryOnly { get; init; }

    public ScanRequest? Scan { get; init; }

    /// <summary>
    /// A reverse scan without a region id. Its page has to begin at the scan's end, which a split may take away.
    /// </summary>
    public bool IsLocatedByEnd { get; init; }

    /// <summary>A read of the whole system region for placement, answered in internal keys.</summary>
    public Action<IReadOnlyList<KeyValuePair<byte[], byte[]>>?>? SystemLoad { get; init; }

    /// <summary>
    /// Called inside the raft loop when a round has shown that this peer leads, in place of a read; null = it reads.
    /// </summary>
    public Action? Then { get; set; }

    /// <summary>
    /// Called inside a read loop in place of a read: measures a write, and proposes it or returns why not.
    /// </summary>
    public Func<RegionError?>? Measure { get; init; }

    /// <summary>A ReadIndex round has shown that a view taken from now on is linearizable.</summary>
    public bool Confirmed { get; set; }

    /// <summary>
    /// An entry has moved region time past the start of this read. Keys that became due since then count as live, or a
    /// scan of keys that keep expiring would start again and again.
    /// </summary>
    public bool HasMovedTime { get; set; }

    /// <summary>ReadIndex rounds of this read that were given up without a response.</summary>
    public int UnansweredCount { get; set; }

    /// <inheritdoc cref="RequestMemory.TryFitPage"/>
    /// <returns>False = the read has failed.</returns>
    public bool TryFitPage(long bytes, int rowCount, long bytesMax, int rowsMax)
    {
        if (Sink.Memory is not { } memory || memory.TryFitPage(bytes, rowCount, bytesMax, rowsMax))
        {
            return true;
        }

        Fail(memory.Rejection!);
        return false;
    }

    public void Fail(RegionError error)
    {
        if (SystemLoad is not null)
        {
            SystemLoad(null);
            return;
        }

        Sink.OnResponse(new Response { Id = RequestId, RegionTime = Region.RegionTime, Error = error });
    }
}
