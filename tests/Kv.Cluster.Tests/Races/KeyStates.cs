using System.Diagnostics;

namespace Kv.Cluster.Tests.Races;

/// <summary>
/// The states that the only writer of a key gives it, in order, and the judge of its reads. A put's value is the number
/// of its state. A delete is a state too, and so is the expiry that follows a put with a TTL. A read must return a
/// state between the newest one that was acknowledged or seen before it began, and the newest one begun.
/// </summary>
internal sealed class KeyStates(string key)
{
    /// <summary>The result of a read that finds the key, and does not return its value.</summary>
    public const string Present = "present";

    /// <summary>Stores round their clocks.</summary>
    private static readonly TimeSpan Rounding = TimeSpan.FromMilliseconds(2);

    private readonly Lock _lock = new();
    private readonly List<State> _states = [new(Kind.Delete) { ReachedAt = 0 }];

    private enum Kind
    {
        Put,
        Delete,
        Expiry,
        Keep,
    }

    public string Key => key;

    public int BeginPut() => Begin(new State(Kind.Put));

    public int BeginPut(TimeSpan timeToLive)
    {
        int put = BeginPut();
        Begin(new State(Kind.Expiry) { NotBefore = DateTime.UtcNow + timeToLive - Rounding });
        return put;
    }

    public int BeginDelete() => Begin(new State(Kind.Delete));

    /// <summary>Begins a put that takes effect only if the preceding put has not expired.</summary>
    public int BeginKeep() => Begin(new State(Kind.Keep));

    public void OnAcknowledged(int state)
    {
        lock (_lock)
        {
            Reach(state);
            Confirm(state, "its writer");
        }
    }

    /// <summary>Fails the test unless the key can have had the value during a read that has just ended.</summary>
    /// <param name="value">Null = absent.</param>
    /// <param name="began">The <see cref="Stopwatch"/> timestamp before the read.</param>
    /// <param name="reader">The read's name.</param>
    /// <param name="staleness">The age of the writes that the read may miss.</param>
    public void Judge(string? value, long began, string reader, TimeSpan staleness = default)
    {
        lock (_lock)
        {
            // A stale read may miss an expiry of any age, and binds no later read.
            bool isStale = staleness > TimeSpan.Zero;
            long horizon = isStale ? began - (long)((staleness + Rounding).TotalSeconds * Stopwatch.Frequency) : began;
            int oldest = _states.FindLastIndex(one => one.ReachedAt < horizon && !(isStale && one.Kind == Kind.Expiry));
            int[] matches = [.. Enumerable.Range(oldest, _states.Count - oldest).Where(state => Matches(state, value))];
            if (matches.Length == 0)
            {
                Fail($"{reader} returned {value ?? "no value"}, and began when state {oldest} was reached", oldest);
            }

            if (isStale)
            {
                return;
            }

            Reach(matches[0]);
            if (matches is [int only])
            {
                Confirm(only, reader);
            }
        }
    }

    private int Begin(State state)
    {
        lock (_lock)
        {
            _states.Add(state);
            return _states.Count - 1;
        }
    }

    private bool Matches(int state, string? value) => _states[state].Kind is Kind.Put or Kind.Keep
        ? value == Present || value == $"{state}"
        : value is null && DateTime.UtcNow >= _states[state].NotBefore;

    private void Reach(int state) => _states[state].ReachedAt ??= Stopwatch.GetTimestamp();

    /// <summary>Notes that the key has had this state. A keep and the expiry before it exclude each other.</summary>
    private void Confirm(int state, string witness)
    {
        _states[state].Witness ??= witness;
        int keep = _states[state].Kind == Kind.Expiry ? state + 1 : state;
        if (_states.ElementAtOrDefault(keep) is { Kind: Kind.Keep, Witness: not null }
            && _states[keep - 1].Witness is { } reader)
        {
            Fail($"{reader} saw the key expired, yet a transaction found and kept it", keep);
        }
    }

    private void Fail(string problem, int near)
    {
        IEnumerable<string> states = _states.Index().Skip(near - 2).Take(8).Select(one => $"{one.Index}: {one.Item}");
        Assert.Fail($"{key}: {problem}\n{string.Join('\n', states)}");
    }

    private sealed class State(Kind kind)
    {
        public Kind Kind => kind;

        /// <summary>By the time of day, which TTLs follow.</summary>
        public DateTime NotBefore { get; init; }

        /// <summary>The timestamp from which the key is known to have this state or a later one.</summary>
        public long? ReachedAt { get; set; }

        public string? Witness { get; set; }

        public override string ToString() => $"{kind}"
            + (kind == Kind.Expiry ? $", due in {(NotBefore - DateTime.UtcNow).TotalMilliseconds:0} ms" : "")
            + (ReachedAt is { } at ? $", reached {Stopwatch.GetElapsedTime(at).TotalMilliseconds:0} ms ago" : "")
            + (Witness is null ? "" : $", seen by {Witness}");
    }
}
