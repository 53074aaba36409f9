// Owns which apply loop gets which work (Apply law). Each region belongs to one loop. Work that changes a region, or
// touches several, is a barrier: further work is held until every loop is idle, and the first loop then runs all that
// was held, alone. Only the raft loop posts.
//
// Invariant: the work of a region is applied in the order in which it was posted, and never by two loops at once.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol.V1;

namespace Kv.Store.Apply;

/// <param name="loops">At least one.</param>
/// <param name="inRaftLoop">Runs an action inside the raft loop.</param>
/// <param name="engine">The store's.</param>
/// <param name="afterFlush">Runs an action, in another loop, once all batches of the engine are durable.</param>
internal sealed class ApplyLoops(
    ApplyLoop[] loops, Action<Action<Instant>> inRaftLoop, IEngine engine, Action<Action> afterFlush) : IDisposable
{
    private readonly long[] _seenCommands = new long[loops.Length];

    // Bounded as the loops' mailboxes are.
    private List<ApplyWork> _held = [];
    private long _heldBytes;
    private bool _isHolding;

    public IReadOnlyList<ApplyLoop> All => loops;

    /// <inheritdoc cref="ApplyLoop.WaitingBytes"/>
    public long WaitingBytes => _heldBytes + Changes.WaitingBytes + Sum(static loop => loop.WaitingBytes);

    private ChangeWaits Changes =>
        field ??= new ChangeWaits(engine, Dispatch, resume => afterFlush(() => inRaftLoop(_ => resume())));

    /// <summary>Fibonacci hashing spreads ids of any stride evenly.</summary>
    public static int LoopOf(RegionId region, int loopCount) =>
        (int)Math.BigMul(unchecked(region.Value * 0x9E37_79B9_7F4A_7C15), (ulong)loopCount, out _);

    public long Sum(Func<ApplyLoop, long> number)
    {
        long sum = 0;
        foreach (ApplyLoop loop in loops)
        {
            sum += number(loop);
        }

        return sum;
    }

    /// <summary>Whether each loop is idle, or has applied a command since this last returned true.</summary>
    public bool TakeProgress()
    {
        for (int i = 0; i < loops.Length; i++)
        {
            if (!loops[i].IsIdle && loops[i].CommandCount == _seenCommands[i])
            {
                return false;
            }
        }

        for (int i = 0; i < loops.Length; i++)
        {
            _seenCommands[i] = loops[i].CommandCount;
        }

        return true;
    }

    public void ForEach(Action<ApplyLoop> action) => Array.ForEach(loops, action);

    public IReadOnlyList<(MutationKind Kind, long Count)> MutationsByKind() =>
        [.. loops[0].Operations.ByKind().Select(one => (one.Kind, Sum(loop => loop.Operations.Of(one.Kind))))];

    public void Dispose() => ForEach(static loop => loop.Dispose());

    public void Post(ApplyWork work) => Changes.Post(work);

    private void Dispatch(ApplyWork work)
    {
        if (loops.Length == 1)
        {
            loops[0].Post(work);
        }
        else if (_isHolding)
        {
            Hold(work);
        }
        else if (work is ApplyPing ping)
        {
            PingAll(ping);
        }
        else if (work.SoleRegion() is { } region)
        {
            loops[LoopOf(region, loops.Length)].Post(work);
        }
        else
        {
            _isHolding = true;
            Hold(work);
            PingAll(new ApplyPing(0, () => inRaftLoop(_ => RunHeldAlone())));
        }
    }

    private void PingAll(ApplyPing ping)
    {
        ping.WaitFor(loops.Length);
        ForEach(loop => loop.Post(ping));
    }

    private void Hold(ApplyWork work)
    {
        _held.Add(work);
        _heldBytes += (work as CommittedEntries)?.Bytes ?? 0;
    }

    private List<ApplyWork> TakeHeld()
    {
        List<ApplyWork> held = _held;
        _held = [];
        _heldBytes = 0;
        return held;
    }

    private void RunHeldAlone()
    {
        TakeHeld().ForEach(loops[0].Post);
        loops[0].Post(new ApplyPing(0, () => inRaftLoop(_ => Resume())));
    }

    private void Resume()
    {
        _isHolding = false;
        TakeHeld().ForEach(Dispatch);
    }
}
