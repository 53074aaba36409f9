// Owns the order in which the callers of one client try a conditional write of one key. Tried together, all but one
// would fail, and each failure is replicated. A turn only saves work: the write still has its condition. Thread-safe.
using System.Collections.Concurrent;
using Google.Protobuf;
using Kv.Base;

namespace Kv.Client.Core;

/// <param name="clock">The client's.</param>
/// <param name="stallTime">
/// When no turn has ended for so long, the waiting callers continue without one. The holder may be waiting for one of
/// them, or for a store that is down.
/// </param>
internal sealed class KeyTurns(TimeProvider clock, TimeSpan stallTime)
{
    private readonly Lock _lock = new();

    /// <summary>Of the keys whose turn is taken.</summary>
    private readonly Dictionary<ByteString, Line> _lines = [];

    /// <summary>The turns that a leader has granted. The next conditional write of the key takes its id.</summary>
    public ConcurrentDictionary<ByteString, ulong> Reservations { get; } = [];

    /// <summary>Whether a read of the key would be stale before its caller's turn.</summary>
    public bool IsTaken(ByteString key)
    {
        lock (_lock)
        {
            return _lines.ContainsKey(key);
        }
    }

    /// <summary>Waits for the key's turn.</summary>
    /// <param name="key">As it is stored.</param>
    /// <param name="timeoutMs">After most of this time, newer callers go first. The wait does not fail.</param>
    /// <param name="cancellationToken">Ends the wait without a turn, and without an exception.</param>
    public async ValueTask<Turn> TakeAsync(ByteString key, long timeoutMs, CancellationToken cancellationToken)
    {
        Turn turn = Join(key, timeoutMs);
        while (turn.HasWaited && !TryStopWaiting(turn, cancellationToken.IsCancellationRequested))
        {
            await turn.Decided.Task.WaitAsync(stallTime, clock, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return turn;
    }

    private Turn Join(ByteString key, long timeoutMs)
    {
        Instant now = Instant.Now(clock);
        lock (_lock)
        {
            if (!_lines.TryGetValue(key, out Line? line))
            {
                _lines[key] = line = new Line(key) { MovedAt = now };
                return line.Holder = new Turn(this, line, now, timeoutMs);
            }

            var turn = new Turn(this, line, now, timeoutMs);
            turn.Place = line.Waiting.AddLast(turn);
            return turn;
        }
    }

    private bool TryStopWaiting(Turn turn, bool isCancelled)
    {
        Instant now = Instant.Now(clock);
        lock (_lock)
        {
            // Timers may fire a little early.
            bool isStalled = now.MsSince(turn.Line.MovedAt) >= 0.9 * stallTime.TotalMilliseconds;
            if (isCancelled || isStalled)
            {
                turn.Place!.List?.Remove(turn.Place);
            }

            return turn.Place!.List is null;
        }
    }

    private void End(Turn turn)
    {
        Instant now = Instant.Now(clock);
        lock (_lock)
        {
            Line line = turn.Line;
            line.MovedAt = now;
            if (line.Holder != turn)
            {
                return;
            }

            if (line.Waiting.First?.Value is not { } oldest)
            {
                line.Holder = null;
                _lines.Remove(line.Key);
                return;
            }

            // Deadline law: served in their order, all would wait for their whole timeout.
            bool isShortOfTime = now.MsSince(oldest.Since) > oldest.TimeoutMs / 4 * 3;
            line.Holder = isShortOfTime ? line.Waiting.Last!.Value : oldest;
            line.Waiting.Remove(line.Holder.Place!);
            line.Holder.Decided.SetResult();
        }
    }

    /// <summary>The callers of one key.</summary>
    internal sealed class Line(ByteString key)
    {
        public ByteString Key => key;

        public LinkedList<Turn> Waiting { get; } = [];

        public Turn? Holder { get; set; }

        public Instant MovedAt { get; set; }

        /// <summary>A write has conflicted in its turn, so other clients change the key too. Only a hint.</summary>
        public bool HasRivals { get; set; }
    }

    /// <summary>One caller's wait, and then its turn until it is disposed.</summary>
    internal sealed class Turn(KeyTurns owner, Line line, Instant since, long timeoutMs) : IDisposable
    {
        public Line Line => line;

        public Instant Since => since;

        public long TimeoutMs => timeoutMs;

        public TaskCompletionSource Decided { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public LinkedListNode<Turn>? Place { get; set; }

        public bool HasWaited => Place is not null;

        public void Dispose() => owner.End(this);
    }
}
