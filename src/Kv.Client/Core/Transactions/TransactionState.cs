using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>The values that one run of a transaction has read and written. Safe for use from several threads.</summary>
/// <param name="read">Reads a key from its store.</param>
/// <param name="readPage">Reads the next page of a scan.</param>
/// <param name="options">Has the log, for a call that comes after the function has returned normally.</param>
internal sealed class TransactionState(
    Func<ByteString, ValueTask<ValueWithRevision?>> read, Func<TransactionScan, ValueTask> readPage,
    KvClientOptions options)
{
    private readonly Lock _lock = new();
    private readonly TransactionDraft _draft = new();
    private readonly Dictionary<ByteString, byte[]?> _read = [];
    private readonly Dictionary<ByteString, List<Mutation>> _written = [];
    private bool _isOver;
    private bool _isAbandoned;
    private int _reading;

    public async ValueTask<byte[]?> GetAsync(ByteString key)
    {
        if (TryGet(key, out byte[]? known))
        {
            return known;
        }

        try
        {
            ValueWithRevision? held = await read(key).ConfigureAwait(false);
            lock (_lock)
            {
                RequireOpen();
                _draft.NoteRead(key.Span, held?.Revision ?? 0);
                _read.TryAdd(key, held?.Value);
                return WithWrites(key, _read[key]);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _reading);
        }
    }

    public async ValueTask<IReadOnlyList<KeyValueEntry>> ScanAsync(ScanShape shape, KeyPrefix prefix)
    {
        TransactionScan scan;
        lock (_lock)
        {
            RequireOpen();
            scan = _draft.BeginScan(shape);
            Interlocked.Increment(ref _reading);
        }

        try
        {
            while (!scan.IsDone)
            {
                await readPage(scan).ConfigureAwait(false);
            }

            lock (_lock)
            {
                RequireOpen();
                _draft.NoteScan(scan);
                foreach (KeyValue row in scan.KeysOnly ? [] : scan.Stored)
                {
                    _read.TryAdd(row.Key, row.Value.ToByteArray());
                }
            }

            return scan.ToRows(prefix);
        }
        finally
        {
            Interlocked.Decrement(ref _reading);
        }
    }

    public async ValueTask<byte[]?> PeekAsync(ByteString key)
    {
        lock (_lock)
        {
            RequireOpen();
            Interlocked.Increment(ref _reading);
        }

        try
        {
            return (await read(key).ConfigureAwait(false))?.Value;
        }
        finally
        {
            Interlocked.Decrement(ref _reading);
        }
    }

    public void Require(ByteString key, ulong revision)
    {
        lock (_lock)
        {
            RequireOpen();
            _draft.Require(key.Span, revision);
        }
    }

    public void Write(Mutation mutation)
    {
        lock (_lock)
        {
            RequireOpen();
            _draft.Write(mutation);
            if (!_written.TryGetValue(mutation.Key, out List<Mutation>? writes))
            {
                writes = [];
                _written.Add(mutation.Key, writes);
            }

            writes.Add(mutation);
        }
    }

    /// <summary>Ends the run and returns what is to be committed.</summary>
    public TransactionDraft End()
    {
        lock (_lock)
        {
            _isOver = true;
            _isAbandoned = Volatile.Read(ref _reading) > 0;
            return !_isAbandoned
                ? _draft
                : throw new InvalidOperationException(
                    "the transaction's function returned before its reads completed: await them");
        }
    }

    /// <summary>Ends a run whose function has thrown. Reads in progress do not count.</summary>
    public TransactionDraft Abandon()
    {
        lock (_lock)
        {
            _isOver = true;
            _isAbandoned = true;
            return _draft;
        }
    }

    /// <summary>Whether the value is known without a read; otherwise a read begins.</summary>
    private bool TryGet(ByteString key, out byte[]? value)
    {
        lock (_lock)
        {
            RequireOpen();
            value = null;
            bool isRead = _read.TryGetValue(key, out byte[]? held);
            bool isReplaced = _written.TryGetValue(key, out List<Mutation>? writes)
                && writes.Exists(static one => one.Kind is not (MutationKind.Add or MutationKind.Append));
            if (!isRead && !isReplaced)
            {
                Interlocked.Increment(ref _reading);
                return false;
            }

            value = WithWrites(key, held);
            return true;
        }
    }

    private void RequireOpen()
    {
        if (!_isOver)
        {
            return;
        }

        var error = new ObjectDisposedException(
            nameof(KvTransaction), "the transaction has ended: await all work that uses it inside its function");
        if (!_isAbandoned)
        {
            TransactionFunction.LogLate(options, error);
        }

        throw error;
    }

    /// <summary>Returns a new array, which the caller may change.</summary>
    private byte[]? WithWrites(ByteString key, byte[]? held) =>
        _written.TryGetValue(key, out List<Mutation>? writes)
            ? OwnWrites.ValueAfter(held, writes)
            : held?.AsSpan().ToArray();
}
