using Kv.Base;

namespace Kv.Store.Views;

/// <summary>
/// Writes of a region wait at its leader while views of it open (View law). Touched inside the raft loop only.
/// </summary>
internal sealed class WritePause
{
    private readonly Dictionary<ulong, Instant> _ends = [];
    private LogIndex _first;
    private LogIndex _last;
    private Term _term;

    /// <summary>Nothing is proposed before. Of a pause that is over: when it ended.</summary>
    public Instant Until { get; private set; } = Instant.Zero;

    /// <summary>When the newest pause began.</summary>
    public Instant Since { get; private set; }

    public bool IsOn(Instant now) => now < Until;

    /// <summary>An entry was proposed that opens a view, or keeps changes for watchers.</summary>
    public void NoteEntryWithoutRows(LogIndex index, Term term)
    {
        if (term != _term || index != _last.Next())
        {
            _first = index;
            _term = term;
        }

        _last = index;
    }

    public void Begin(ulong view, Instant now, Instant until)
    {
        if (!IsOn(now))
        {
            _ends.Clear();
            Since = now;
        }

        _ends[view] = until;
        Until = _ends.Values.Max();
    }

    public void End(ulong view, Instant now)
    {
        if (_ends.Remove(view) && IsOn(now))
        {
            Until = _ends.Count == 0 ? now : _ends.Values.Max();
        }
    }

    /// <summary>
    /// Whether nothing stands in the log behind the index but entries of this term without rows.
    /// </summary>
    public bool IsLast(LogIndex index, Term term, LogIndex lastOfLog) =>
        index == lastOfLog || (term == _term && index.Next() >= _first && index <= _last && lastOfLog == _last);
}
