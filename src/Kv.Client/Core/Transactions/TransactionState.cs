using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>The values that one run of a transaction has read and written. Safe for use from several threads.</summary>
internal sealed class TransactionState(Func<ByteString, ValueTask<ValueWithRevision?>> read)
{
    private readonly Lock _lock = new();
    private readonly TransactionDraft _draft = new();
    private readonly Dictionary<ByteString, byte[]?> _read = [];
    private readonly Dictionary<ByteString, List<Mutation>> _written = [];
    private bool _isOver;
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

    public async ValueTask<byte[]?> PeekAsync(ByteString key) => (await read(key).ConfigureAwait(false))?.Value;

    public void Require(ByteString key, ulong revision)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isOver, typeof(KvTransaction));
            _draft.Require(key.Span, revision);
        }
    }

    public void Write(Mutation mutation)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isOver, typeof(KvTransaction));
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
            return Volatile.Read(ref _reading) == 0
                ? _draft
                : throw new InvalidOperationException(
                    "the transaction's function returned before its reads completed: await them");
        }
    }

    private static byte[]? Change(byte[]? held, Mutation mutation) => mutation.Kind switch
    {
        MutationKind.Delete => null,
        MutationKind.Append => [.. held ?? [], .. mutation.Value.Span],
        MutationKind.Add when held is null => DecimalText.Of(mutation.Number),
        MutationKind.Add when DecimalText.TryParse(held, out long number) => DecimalText.Of(
            unchecked(number + mutation.Number)),
        MutationKind.Add => throw new KvValueException(
            $"key {KeyText.Of(mutation.Key.Span)} holds {KeyText.Of(held)}, which is not a 64-bit decimal integer"),
        _ => mutation.Value.ToByteArray(),
    };

    /// <summary>Whether the value is known without a read; otherwise a read begins.</summary>
    private bool TryGet(ByteString key, out byte[]? value)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isOver, typeof(KvTransaction));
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

    private byte[]? WithWrites(ByteString key, byte[]? held) =>
        _written.TryGetValue(key, out List<Mutation>? writes) ? writes.Aggregate(held, Change) : held;
}
