using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Decides whether a commit is parallel. That saves its caller a round, but its keys stay held for a round longer, and
/// the stores execute one step more. So it is for a client that has little in progress, and meets no held keys.
/// </summary>
internal sealed class ParallelCommits
{
    /// <summary>A parallel commit counts twice.</summary>
    private const int OperationsMax = 16;

    /// <summary>Callers who wait for the network are no load: this allows about 1,000 commits per second.</summary>
    private const int OperationsPerWriteMs = 2;

    private const int PauseMs = 500;

    private Instant _resumesAt;
    private double _writeMs;

    /// <summary>About how long the quickest recent Holds took.</summary>
    public int WriteMs => (int)_writeMs;

    /// <summary>What the last response to a Hold has said.</summary>
    public bool IsOffered { get; set; }

    public int InProgressCount { get; set; }

    /// <param name="now">The pump's.</param>
    /// <param name="operationCount">In progress, without the cleanup of earlier commits.</param>
    public bool IsWorthwhile(Instant now, int operationCount)
    {
        bool isLight = operationCount + InProgressCount <= Math.Max(OperationsMax, OperationsPerWriteMs * WriteMs);
        return IsOffered && ((isLight && now >= _resumesAt) || Buggify.At("client.commit.parallel"));
    }

    public void OnHeld(Response response, bool isParallel, long afterMs)
    {
        IsOffered = response.AllowsStaging && (IsOffered || !isParallel);
        double ms = Math.Max(0, afterMs - response.WaitedMs);
        _writeMs = Math.Min(ms, _writeMs + ((ms - _writeMs) / 32));
    }

    public void OnResponse(Response response, Instant now)
    {
        if (response.WaitedMs > 0 || response.Error?.KeyHeld is not null)
        {
            Pause(now);
        }
    }

    public void Pause(Instant now) => _resumesAt = now.PlusMs(PauseMs);
}
