using Kv.Base;

namespace Kv.Store.Peers;

/// <summary>How far the log of one peer may be cut, and has been (Cut law).</summary>
internal sealed class LogCut(LogIndex index)
{
    /// <summary>The log begins behind this.</summary>
    public LogIndex Index { get; private set; } = index;

    /// <summary>The engine holds what was applied up to here durably.</summary>
    public LogIndex Durable { get; private set; }

    /// <summary>No peer that is waited for needs the log up to here, by the leader's word.</summary>
    public LogIndex Held { get; private set; }

    /// <summary>What the leader last told its followers of <see cref="Held"/>.</summary>
    public LogIndex Told { get; private set; }

    /// <summary>Up to here the log is not kept for others, since a snapshot is much smaller.</summary>
    public LogIndex Replaceable { get; private set; }

    /// <summary>The bytes of the log when the region was last compared with it; 0 = not since the last cut.</summary>
    public long ComparedBytes { get; set; }

    public void NoteReplaceable(LogIndex index) => Replaceable = LogIndex.Greater(Replaceable, index);

    public void NoteDurable(LogIndex index) => Durable = LogIndex.Greater(Durable, index);

    public void NoteHeld(LogIndex index) => Held = LogIndex.Greater(Held, index);

    public void NoteTold(LogIndex index) => (Told, Held) = (index, index);

    public void NoteCut(LogIndex index) => (Index, ComparedBytes) = (index, 0);

    /// <summary>Somebody may not have heard it.</summary>
    public void TellAgain() => Told = LogIndex.Zero;

    /// <summary>A new leader finds out by itself.</summary>
    public void Forget() => (Held, Told) = (LogIndex.Zero, LogIndex.Zero);
}
