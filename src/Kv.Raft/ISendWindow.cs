using Kv.Base;

namespace Kv.Raft;

/// <summary>
/// Bounds the entries that the leaders of many groups send together. Each group's own window bounds only its own.
/// </summary>
public interface ISendWindow
{
    /// <summary>
    /// Whether the leader may read entries for this follower now. After false, the owner calls
    /// <see cref="RaftPeer.ResumeSending"/> when it may.
    /// </summary>
    bool TryEnter(PeerId follower);

    /// <summary>Reports the payload that the leader has read after it entered.</summary>
    void OnSent(long bytes);
}
