// Owns the empty lists that wait for the next Ready. Only the thread of one raft loop uses them.
using Kv.Base;

namespace Kv.Raft;

/// <summary>
/// The source of the lists in a <see cref="Ready"/>, shared by the peers of one loop. The caller may return
/// <see cref="Ready.Entries"/> and both lists of messages when it is done with them.
/// </summary>
public sealed class ReadyLists
{
    public ListPool<Entry> Entries { get; } = new();

    public ListPool<Message> Messages { get; } = new();
}
