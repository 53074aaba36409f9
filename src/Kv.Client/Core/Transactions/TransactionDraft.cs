// Owns what a transaction has read and wants to write, until it is committed. Invariant: what counts of a key is its
// first read; a later one that tells something else dooms the transaction.
using System.ComponentModel;
using Google.Protobuf;
using Kv.Base;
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
    private readonly HashSet<ByteString> _contradicted = [];

    /// <summary>Keys read so far.</summary>
    public int ReadCount => _reads.Count;

    /// <summary>Whether it writes, and would have to run again if a value that it has read changed.</summary>
    internal bool DependsOnReads => _writes.Count > 0 && _reads.Count > _required.Count;

    /// <summary>A key was read: the revision of its value, 0 = it was absent.</summary>
    public void NoteRead(ReadOnlySpan<byte> key, ulong revision)
    {
        var name = ByteString.CopyFrom(key);
        if (!_reads.TryAdd(name, revision) && _reads[name] != revision)
        {
            _contradicted.Add(name);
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
    public ClientOperation? Commit(out bool committed, int timeoutMs = 0, Action<ClientOperation>? completed = null) =>
        Commit(turn: default, out committed, timeoutMs, completed);

    /// <summary>The keys that another run will probably need, in rising order.</summary>
    internal ReservedKey[] KeysToReserve()
    {
        HashSet<ByteString> written = [.. _writes.Select(static write => write.Key)];
        return
        [
            .. _reads.Keys.Union(written).OrderBy(static key => key.Memory, KeyOrder.Instance)
                .Select(key => new ReservedKey(key, IsShared: !written.Contains(key))),
        ];
    }

    internal ClientOperation? Commit(
        CommitTurn turn, out bool committed, int timeoutMs = 0, Action<ClientOperation>? completed = null)
    {
        // A single read was true at its own moment. A required key was not read at all.
        committed = _contradicted.Count == 0;
        if (!committed || (_writes.Count == 0 && _reads.Count <= 1 && _required.Count == 0))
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
        return new CommitOperation(mutations) { Turn = turn, TimeoutMs = timeoutMs, Completed = completed };
    }

    /// <summary>What was required and did not hold when the operation was done; null = nothing.</summary>
    public string? FindLost(ClientOperation done) => FindLostAfter(done);

    /// <summary>The same, where null stands for a transaction that needed no operation.</summary>
    internal string? FindLostAfter(ClientOperation? done)
    {
        IEnumerable<ByteString> changed = done switch
        {
            CommitOperation commit => commit.Conflicts.Select(static key => ByteString.CopyFrom(key.Span)),
            MultiGetOperation look => _reads.Where((read, place) => look.Values[place]?.Revision != read.Value)
                .Select(static read => read.Key),
            _ => _contradicted,
        };
        return changed.FirstOrDefault(_required.Contains) is { } lost ? KeyText.Of(lost.Span) : null;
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
