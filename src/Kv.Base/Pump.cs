namespace Kv.Base;

/// <summary>
/// A loop that owns state and is driven from outside: a dedicated thread calls <see cref="RunOnce"/> in production, the
/// simulator calls it in a seeded order. Inside there is no thread, no await, no timer and no lock held across a turn.
/// </summary>
public abstract class Pump
{
    private volatile Action? _wake;

    /// <summary>Name for logs and metrics, for example <c>raft</c>, <c>log</c>, <c>apply</c>.</summary>
    public abstract string Name { get; }

    /// <summary>
    /// Does all work that is at hand, once, and returns whether any was done. Only the driver calls it, never two at a
    /// time.
    /// </summary>
    public abstract bool RunOnce();

    /// <summary>
    /// When this pump next wants to run though no mail has come; <see cref="Instant.Never"/> when only mail can give it
    /// work.
    /// Read by the driver between turns.
    /// </summary>
    public virtual Instant NextDue => Instant.Never;

    /// <summary>
    /// Set once by the driver before the first turn. Called from any thread when mail arrives at an idle pump.
    /// </summary>
    public void SetWake(Action wake) => _wake = wake;

    /// <summary>Whether its turns are short now, so that a thread that wakes it may run one. Any thread asks.</summary>
    public virtual bool HasShortTurns => false;

    /// <summary>
    /// Set by the driver before the first turn. A pump hands out responses and completions inside this, which may then
    /// run what they have woken on the same thread.
    /// </summary>
    public Action<Action> RespondTogether { get; set; } = static respond => respond();

    /// <summary>
    /// Tells the driver that there is work. Safe from any thread; cheap when the pump is already awake.
    /// </summary>
    protected internal void Wake() => _wake?.Invoke();
}
