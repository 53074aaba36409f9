using System.Text;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// One run of a transaction, as the function given to <see cref="KvClient.TransactAsync"/> sees it. Reads are answered
/// at once and looked at again when it commits; writes wait until then. So what was read is only sure to fit together
/// once it has committed: the function must have no other effect, and may run again. Keys and values are given as bytes
/// or text, never null. Several reads may be under way at a time.
/// </summary>
public sealed class KvTransaction
{
    private readonly TransactionState _state;
    private readonly KeyPrefix _prefix;

    internal KvTransaction(TransactionState state, KeyPrefix prefix)
    {
        _state = state;
        _prefix = prefix;
    }

    /// <summary>
    /// Reads a key; null = it does not exist. The transaction takes effect only if nobody has written the key until
    /// then. What the transaction itself has written to the key is seen.
    /// </summary>
    public ValueTask<byte[]?> GetAsync(KvBytes key) => _state.GetAsync(KeyOf(key));

    /// <summary>The same as text; bytes that are not UTF-8 become U+FFFD.</summary>
    public async ValueTask<string?> GetTextAsync(KvBytes key) =>
        await GetAsync(key).ConfigureAwait(false) is { } value ? Encoding.UTF8.GetString(value) : null;

    /// <summary>
    /// Reads a key as any other client does, and lets the transaction take effect whatever becomes of it.
    /// </summary>
    public ValueTask<byte[]?> PeekAsync(KvBytes key) => _state.PeekAsync(KeyOf(key));

    /// <summary>Sets a key to a value, which may be empty.</summary>
    public void Put(KvBytes key, KvBytes value, PutOptions? options = null)
    {
        Mutation put = NewMutation(MutationKind.Put, key, value.NotNull());
        TimeToLive.Set(put, options ?? PutOptions.Default);
        _state.Write(put);
    }

    /// <summary>Deletes a key; that it does not exist is no error.</summary>
    public void Delete(KvBytes key) => _state.Write(NewMutation(MutationKind.Delete, key, default));

    /// <summary>
    /// Adds to the decimal number that the key holds, which need not be read for it; an absent key holds 0. When it
    /// holds anything else, the transaction fails with <see cref="KvValueException"/>.
    /// </summary>
    public void Add(KvBytes key, long by)
    {
        Mutation add = NewMutation(MutationKind.Add, key, default);
        add.Number = by;
        _state.Write(add);
    }

    /// <summary>Appends to what the key holds, which need not be read for it.</summary>
    public void Append(KvBytes key, KvBytes more) =>
        _state.Write(NewMutation(MutationKind.Append, key, more.NotNull()));

    /// <summary>
    /// Commits the transaction only while the lock still has this holder, even if it writes nothing. The stores decide
    /// that together with the writes, in any regions; otherwise it fails with <see cref="KvLockLostException"/>.
    /// </summary>
    public void Require(KvLock held)
    {
        ArgumentNullException.ThrowIfNull(held);
        _state.Require(held.StoredKey ?? KeyOf(held.Name), held.Token);
    }

    /// <summary>The same run, for the keys below a further prefix.</summary>
    internal KvTransaction Below(KeyPrefix prefix) => new(_state, _prefix.Then(prefix));

    private ByteString KeyOf(KvBytes key) => UnsafeByteOperations.UnsafeWrap(_prefix.Add(key.NotNull()));

    private Mutation NewMutation(MutationKind kind, KvBytes key, ReadOnlyMemory<byte> value) =>
        new() { Kind = kind, Key = KeyOf(key), Value = ByteString.CopyFrom(value.Span) };
}
