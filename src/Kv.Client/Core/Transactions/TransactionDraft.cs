// Owns what a transaction has read and wants to write, until it is committed. Invariant: what counts of a key is its
// first read; a later one that tells something else dooms the transaction.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Collects reads and writes, and makes of them what commits them. Not safe for several threads at once.
/// </summary>
internal sealed class TransactionDraft
{
    private readonly Dictionary<ByteString, ulong> _reads = new(SeededKeys.Comparer);
    private readonly List<Mutation> _writes = [];
    private readonly HashSet<ByteString> _required = new(SeededKeys.Comparer);
    private readonly HashSet<ByteString> _contradicted = new(SeededKeys.Comparer);

    // Null until it scans.
    private ScannedRanges? _scanned;

    /// <summary>Keys read so far.</summary>
    public int ReadCount => _reads.Count;

    /// <summary>Whether it writes, and would have to run again if a value that it has read changed.</summary>
    internal bool DependsOnReads => _writes.Count > 0 && (_reads.Count > _required.Count || _scanned is not null);

    /// <summary>Whether two reads disagree, so that it cannot commit.</summary>
    internal bool IsContradicted => _contradicted.Count > 0;

    /// <summary>Rows of its ranges that are known to have a TTL.</summary>
    internal IEnumerable<ByteString> ExpiringRows => _scanned is null ? [] : _scanned.ExpiringRows.Union(_required);

    /// <summary>The reads that no range stands for.</summary>
    private IEnumerable<KeyValuePair<ByteString, ulong>> Unscanned =>
        _scanned is null ? _reads : _reads.Where(read => !_scanned.Protected.Contains(read.Key));

    /// <summary>A key was read: the revision of its value, 0 = it was absent.</summary>
    public void NoteRead(ReadOnlySpan<byte> key, ulong revision)
    {
        var name = ByteString.CopyFrom(key);
        bool agrees = _reads.TryAdd(name, revision)
            ? revision == 0 || _scanned?.NotePresent(name) != false
            : _reads[name] == revision;
        if (!agrees)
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

    /// <summary>What was required and did not hold when the operation was done; null = nothing.</summary>
    public string? FindLost(ClientOperation done) => FindLostAfter(done);

    /// <summary>Whether it took effect, by the operation that has ended without an error.</summary>
    public bool HasCommitted(ClientOperation done) =>
        done is MultiGetOperation look ? !Changed(look).Any() : ((CommitOperation)done).Committed;

    /// <summary>A scan that shows the writes so far. It counts from <see cref="NoteScan"/> on.</summary>
    internal TransactionScan BeginScan(ScanShape shape) => new(shape, _writes);

    internal void NoteScan(IScanResult scan)
    {
        if (scan.PageCount == 0)
        {
            return;
        }

        ScannedRanges scanned =
            _scanned ?? new ScannedRanges(_reads.Where(static read => read.Value > 0).Select(static read => read.Key));
        scanned.Count(scan);
        _scanned = scanned;
        scan.Stored.ForEach(row => NoteRead(row.Key.Span, row.Revision));
        _contradicted.UnionWith(scanned.Add(scan));
    }

    /// <summary>The revision that its reads have found, 0 = absent; null = they say nothing of the key.</summary>
    internal ulong? RevisionRead(ByteString key) => _reads.TryGetValue(key, out ulong revision) ? revision
        : _scanned?.Protected.Contains(key) == true ? 0
        : null;

    /// <summary>Leaves what was read, to be validated: the function has thrown, so nothing is written.</summary>
    internal void DropWrites()
    {
        _writes.Clear();
        _contradicted.ExceptWith(_required);
        foreach (ByteString key in _required.Where(key => _scanned?.ExpiringRows.Contains(key) != true))
        {
            _reads.Remove(key);
        }

        _required.Clear();
    }

    /// <summary>The keys and ranges that another run will probably need, in rising order.</summary>
    internal ReservedKey[] KeysToReserve()
    {
        HashSet<ByteString> written = [.. _writes.Select(static write => write.Key)];
        IEnumerable<ReservedKey> keys = _reads.Keys.Union(written)
            .Where(key => _scanned?.Requested.Contains(key) != true)
            .Select(key => new ReservedKey(key, IsShared: !written.Contains(key)));
        IEnumerable<ReservedKey> ranges = (_scanned?.Requested.All ?? [])
            .Select(range => new ReservedKey(range.Start, IsShared: !written.Any(range.Contains), range.End));
        return [.. keys.Concat(ranges).OrderBy(static one => one.Key.Memory, KeyOrder.Instance)];
    }

    /// <summary>The first operation of the commit; after each, ask <see cref="Continue"/>.</summary>
    internal ClientOperation? Commit(
        CommitTurn turn, out bool committed, int timeoutMs = 0, Action<ClientOperation>? completed = null)
    {
        bool isOneRead = _scanned is null ? _reads.Count <= 1 : _scanned.PageCount == 1 && !Unscanned.Any();
        CommitPath path = CommitPaths.Choose(new CommitFacts(
            Writes: _writes.Count > 0,
            RangeCount: _scanned?.Protected.All.Count ?? 0,
            IsOneRead: isOneRead && _required.Count == 0,
            ReadAbsentKey: Unscanned.Any(static read => read.Value == 0)));
        committed = _contradicted.Count == 0;
        if (!committed || path == CommitPath.NoRequest)
        {
            return null;
        }

        // The other paths depend on the regions, so each attempt chooses among them.
        if (path != CommitPath.Reread)
        {
            return NewCommit(turn, timeoutMs, completed);
        }

        return _scanned is null ? NewLook(timeoutMs, completed) : new ScanPageOperation
        {
            Start = _scanned.Protected.All[0].Start.Memory,
            End = _scanned.Protected.All[0].End.Memory,
            KeysOnly = true,
            Limit = (uint)_scanned.RowCount + 1,
            TimeoutMs = timeoutMs,
            Completed = completed,
        };
    }

    /// <summary>
    /// The operation that follows one that has ended without an error. Null = none: <paramref name="committed"/> says
    /// what became of the transaction.
    /// </summary>
    internal ClientOperation? Continue(ClientOperation done, CommitTurn turn, out bool committed)
    {
        if (done is not ScanPageOperation page)
        {
            committed = HasCommitted(done);
            return null;
        }

        committed = page.Rows.Count == _scanned!.RowCount
            && page.Rows.All(row => _reads.GetValueOrDefault(row.Key) == row.Revision);
        if (!page.Finished && page.Rows.Count <= _scanned.RowCount)
        {
            return NewCommit(turn, done.TimeoutMs, done.Completed);
        }

        return committed && Unscanned.Any() ? NewLook(done.TimeoutMs, done.Completed) : null;
    }

    /// <summary>The same as <see cref="FindLost"/>; null stands for a transaction that needed no operation.</summary>
    internal string? FindLostAfter(ClientOperation? done)
    {
        IEnumerable<ByteString> changed = done switch
        {
            CommitOperation commit => commit.Conflicts.Select(static key => ByteString.CopyFrom(key.Span)),
            MultiGetOperation look => Changed(look),
            _ => _contradicted,
        };
        return changed.FirstOrDefault(_required.Contains) is { } lost ? KeyText.Of(lost.Span) : null;
    }

    private IEnumerable<ByteString> Changed(MultiGetOperation look) => Unscanned
        .Where((read, place) => look.Values[place]?.Revision != read.Value)
        .Select(static read => read.Key);

    private MultiGetOperation NewLook(int timeoutMs, Action<ClientOperation>? completed) =>
        new([.. Unscanned.Select(static read => read.Key.Memory)])
        {
            ExistsOnly = true,
            TimeoutMs = timeoutMs,
            Completed = completed,
        };

    private CommitOperation NewCommit(CommitTurn turn, int timeoutMs, Action<ClientOperation>? completed) =>
        new(ToMutations()) { Turn = turn, ExpiringRows = ExpiringRows, TimeoutMs = timeoutMs, Completed = completed };

    /// <summary>A check for each read, and then the writes.</summary>
    internal List<Mutation> ToMutations()
    {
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

        foreach ((ByteString start, ByteString end) in _scanned?.Protected.All ?? [])
        {
            mutations.Add(new Mutation { Kind = MutationKind.CheckRange, Key = start, EndKey = end });
        }

        mutations.AddRange(_writes);
        return mutations;
    }
}
