using Kv.Base;
using Kv.Engine.Log;
using Kv.Raft;

namespace Kv.Store.Peers;

/// <summary>
/// The core's view of its group in the shared log. What the log shows is durable. All peers of a raft loop share the
/// buffer.
/// </summary>
internal sealed class PeerStorage(
    ISharedLog log, RegionHandle handle, LogIndex initialIndex, Term initialTerm, List<LogEntry> buffer)
    : IRaftStorage
{
    public LogIndex FirstIndex => log.Find(handle.Id.Value) is { } state
        ? new LogIndex(Math.Max(state.TruncatedIndex, initialIndex.Value) + 1)
        : initialIndex.Next();

    public LogIndex LastIndex => log.Find(handle.Id.Value) is { } state
        ? new LogIndex(Math.Max(state.LastIndex, initialIndex.Value))
        : initialIndex;

    public bool TryGetTerm(LogIndex index, out Term term)
    {
        if (index == initialIndex
            && (log.Find(handle.Id.Value) is not { } state || state.TruncatedIndex <= index.Value))
        {
            term = initialTerm;
            return true;
        }

        bool found = log.TryGetTerm(handle.Id.Value, index.Value, out ulong value);
        term = new Term(value);
        return found;
    }

    public bool Read(LogIndex from, LogIndex toExclusive, long bytesMax, List<Entry> output)
    {
        buffer.Clear();
        if (from <= initialIndex || !log.Read(handle.Id.Value, from.Value, toExclusive.Value, bytesMax, buffer))
        {
            return false;
        }

        foreach (LogEntry entry in buffer)
        {
            output.Add(new Entry(
                new LogIndex(entry.Index), new Term(entry.Term), (EntryKind)entry.Kind, entry.Data, entry.DataCrc));
        }

        buffer.Clear();
        return true;
    }

    /// <summary>
    /// A snapshot can always be made: it will hold at least what is applied now. What the core wants to send is a wish
    /// to the snapshot loop.
    /// </summary>
    public SnapshotMeta? Snapshot() => new(handle.Applied, handle.AppliedTerm, Membership.ConfOf(handle.Descriptor));
}
