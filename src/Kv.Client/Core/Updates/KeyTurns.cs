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
    /// <param name="timeoutMs">After most of this time, newer callers go first; long.MaxValue = none.</param>
    /// <param name="cancellationToken">Ends the wait without a turn, and without an exception.</param>
    /// <exception cref="KvTimeoutException">The turn has not come within the timeout.</exception>
    public async ValueTask<Turn> TakeAsync(ByteString key, long timeoutMs, CancellationToken cancellationToken)
    {
        Turn turn = Join(key, timeoutMs);
        while (turn.HasWaited && !TryStopWaiting(turn, cancellationToken.IsCancellationRequested))
        {
            double waitMs = Math.Clamp(turn.Deadline.MsSince(Instant.Now(clock)), 1, stallTime.TotalMilliseconds);
            await turn.Decided.Task.WaitAsync(TimeSpan.FromMilliseconds(waitMs), clock, cancellationToken)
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

            var turn = new Turn(this, line, now, timeoutMs) { HasWaited = true };
            line.Waiting.Enqueue(turn, now);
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
            bool isLate = turn.List is not null && !isCancelled && !isStalled && turn.Deadline <= now;
            if (isCancelled || isStalled || isLate)
            {
                turn.List?.Remove(turn);
            }

            return !isLate ? turn.List is null : throw new KvTimeoutException(
                $"the update of key {KeyText.Of(turn.Line.Key.Span)} waited for {turn.TimeoutMs} ms behind other "
                    + "updates of this client; nothing was written");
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

            // Those that are left have passed their deadlines, and are about to fail.
            line.Holder = line.Waiting.Peek(workMs: 0, now);
            if (line.Holder is null)
            {
                _lines.Remove(line.Key);
                return;
            }

            line.Waiting.Remove(line.Holder);
            line.Holder.Decided.SetResult();
        }
    }

    /// <summary>The callers of one key.</summary>
    internal sealed class Line(ByteString key)
    {
        public ByteString Key => key;

        public DeadlineQueue<Turn> Waiting { get; } = new();

        public Turn? Holder { get; set; }

        public Instant MovedAt { get; set; }

        /// <summary>A write has conflicted in its turn, so other clients change the key too. Only a hint.</summary>
        public bool HasRivals { get; set; }
    }

    /// <summary>One caller's wait, and then its turn until it is disposed.</summary>
    internal sealed class Turn(KeyTurns owner, Line line, Instant since, long timeoutMs)
        : DeadlineItem<Turn>, IDisposable
    {
        public Line Line => line;

        public override Instant Deadline => timeoutMs == long.MaxValue ? Instant.Never : since.PlusMs(timeoutMs);

        public override long TimeoutMs => Math.Min(timeoutMs, int.MaxValue);

        public TaskCompletionSource Decided { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasWaited { get; init; }

        public void Dispose() => owner.End(this);
    }
}
