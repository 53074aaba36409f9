// Owns what a transaction has read and wants to write, until it is committed. Invariant: what counts of a key is its
// first read; a later one that tells something else dooms the transaction.
using System.ComponentModel;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Collects reads and writes, and makes of them what commits them. Not safe for several threads at once.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TransactionDraft
{
    private readonly Dictionary<ByteString, ulong> _reads = [];
    private readonly List<Mutation> _writes = [];
    private readonly HashSet<ByteString> _required = [];
    private bool _isDoomed;

    /// <summary>Keys read so far.</summary>
    public int ReadCount => _reads.Count;

    /// <summary>A key was read: the revision of its value, 0 = it was absent.</summary>
    public void NoteRead(ReadOnlySpan<byte> key, ulong revision)
    {
        var name = ByteString.CopyFrom(key);
        if (!_reads.TryAdd(name, revision) && _reads[name] != revision)
        {
            _isDoomed = true;
        }
    }

    /// <summary>
    /// A key must be of this revision when the transaction takes effect; if not, no other run can succeed.
    /// </summary>
    public void Require(ReadOnlySpan<byte> key, ulong revision)
    {
        NoteRead(key, revision);
        _required.Add(ByteString.CopyFrom(key));
    }

    /// <summary>PUT, PUT_EXPIRING, DELETE, ADD or APPEND, which must not be changed afterwards.</summary>
    public void Write(Mutation mutation) => _writes.Add(mutation);

    /// <summary>
    /// What has to be done so that it takes effect; ask <see cref="HasCommitted"/> then. Null = nothing:
    /// <paramref name="committed"/> says what became of it.
    /// </summary>
    public ClientOperation? Commit(out bool committed, int timeoutMs = 0, Action<ClientOperation>? completed = null)
    {
        committed = !_isDoomed;
        if (_isDoomed || _writes.Count + _reads.Count == 0 || (_writes.Count == 0 && _reads.Count == 1))
        {
            return null;
        }

        if (_writes.Count == 0 && _reads.Values.All(static revision => revision > 0))
        {
            // Revisions only rise: what is the same at a second look was so all the time in between.
            return new MultiGetOperation([.. _reads.Keys.Select(static key => key.Memory)])
            {
                ExistsOnly = true,
                TimeoutMs = timeoutMs,
                Completed = completed,
            };
        }

        var mutations = new List<Mutation>(_reads.Count + _writes.Count);
        foreach ((ByteString key, ulong revision) in _reads)
        {
            mutations.Add(new Mutation
            {
                Kind = MutationKind.Check,
                Key = key,
                Expected = revision > 0 ? new Expectation { Revision = revision } : new Expectation { Absent = true },
            });
        }

        mutations.AddRange(_writes);
        return new CommitOperation(mutations) { TimeoutMs = timeoutMs, Completed = completed };
    }

    /// <summary>What was required and did not hold when the operation was done; null = nothing.</summary>
    public string? FindLost(ClientOperation done)
    {
        if (_required.Count == 0 || done is not CommitOperation commit)
        {
            return null;
        }

        ReadOnlyMemory<byte> lost = commit.Conflicts.FirstOrDefault(
            key => _required.Contains(ByteString.CopyFrom(key.Span)));
        return lost.IsEmpty ? null : KeyText.Of(lost.Span);
    }

    /// <summary>Whether it took effect, by the operation that has ended without an error.</summary>
    public bool HasCommitted(ClientOperation done)
    {
        if (done is not MultiGetOperation look)
        {
            return ((CommitOperation)done).Committed;
        }

        int place = 0;
        return _reads.Values.All(revision => look.Values[place++]?.Revision == revision);
    }
}
