using System.Text;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// One run of a transaction's function; see <see cref="KvClient.TransactAsync"/>. Reads are validated at the commit,
/// and writes are buffered until then. The values read are consistent only if the transaction commits. Reads may run
/// concurrently.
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
    /// Reads a key, including the transaction's own writes. The transaction commits only if the key has not changed
    /// since.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <returns>The value, or null if the key does not exist.</returns>
    public ValueTask<byte[]?> GetAsync(KvBytes key) => _state.GetAsync(KeyOf(key));

    /// <summary>
    /// Reads a key as UTF-8 text; invalid bytes become U+FFFD. The transaction commits only if the key has not changed
    /// since.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <returns>The value, or null if the key does not exist.</returns>
    public async ValueTask<string?> GetTextAsync(KvBytes key) =>
        await GetAsync(key).ConfigureAwait(false) is { } value ? Encoding.UTF8.GetString(value) : null;

    /// <summary>
    /// Reads the rows of a key range, including the transaction's own writes. The transaction commits only if no row
    /// was added, changed or deleted since. If the limit stops the scan, that holds for the keys up to its last row.
    /// </summary>
    /// <param name="range">The range, such as <see cref="KvRange.Prefix"/> or <see cref="KvTuple.Range"/>.</param>
    /// <param name="limit">The maximum number of rows, 0 or more; null = all.</param>
    /// <param name="reverse">Whether the scan runs in descending key order.</param>
    /// <param name="keysOnly">Whether the scan omits values.</param>
    /// <returns>The rows in scan order. A row that the transaction has written has revision 0.</returns>
    /// <exception cref="KvInvalidRequestException">
    /// The transaction would have scanned more than 100 ranges, 10,000 rows or 4 MiB.
    /// </exception>
    public ValueTask<IReadOnlyList<KeyValueEntry>> ScanAsync(
        KvRange range, int? limit = null, bool reverse = false, bool keysOnly = false) =>
        _state.ScanAsync(new ScanShape(_prefix.Add(range), limit, reverse, keysOnly), _prefix);

    /// <summary>
    /// Reads a key without validating it at the commit, so that a later change of the key causes no conflict.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <returns>The value, or null if the key does not exist.</returns>
    public ValueTask<byte[]?> PeekAsync(KvBytes key) => _state.PeekAsync(KeyOf(key));

    /// <summary>Sets a key to a value when the transaction commits.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, which may be empty.</param>
    /// <param name="options">Sets or keeps the TTL.</param>
    public void Put(KvBytes key, KvBytes value, PutOptions? options = null)
    {
        Mutation put = NewMutation(MutationKind.Put, key, value.ToByteString());
        TimeToLive.Set(put, options ?? PutOptions.Default);
        _state.Write(put);
    }

    /// <summary>Deletes a key when the transaction commits. A missing key is not an error.</summary>
    /// <param name="key">The key.</param>
    public void Delete(KvBytes key) => _state.Write(NewMutation(MutationKind.Delete, key, ByteString.Empty));

    /// <summary>
    /// Adds to a key's decimal value without reading it; a missing key counts as 0. If the value is not an integer, the
    /// transaction throws <see cref="KvValueException"/>.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="by">The amount to add, which may be negative.</param>
    public void Add(KvBytes key, long by)
    {
        Mutation add = NewMutation(MutationKind.Add, key, ByteString.Empty);
        add.Number = by;
        _state.Write(add);
    }

    /// <summary>Appends to a key's value without reading it.</summary>
    /// <param name="key">The key.</param>
    /// <param name="more">The bytes to append.</param>
    public void Append(KvBytes key, KvBytes more) =>
        _state.Write(NewMutation(MutationKind.Append, key, more.ToByteString()));

    /// <summary>
    /// Lets the transaction commit only while the lock still has this holder, even if it writes nothing. Otherwise the
    /// transaction throws <see cref="KvLockLostException"/>. The keys may be in any regions.
    /// </summary>
    /// <param name="held">The held lock.</param>
    public void Require(KvLock held)
    {
        ArgumentNullException.ThrowIfNull(held);
        _state.Require(held.StoredKey ?? KeyOf(held.Name), held.Token);
    }

    /// <summary>The same run, for the keys below a further prefix.</summary>
    internal KvTransaction Below(KeyPrefix prefix) => new(_state, _prefix.Then(prefix));

    /// <summary>The same run, for the keys as another client of the cluster names them.</summary>
    internal KvTransaction For(IKvClient client) => KeyPrefix.Of(client) is { } prefix ? new(_state, prefix) : this;

    private ByteString KeyOf(KvBytes key) => UnsafeByteOperations.UnsafeWrap(_prefix.Add(key.NotNull()));

    private Mutation NewMutation(MutationKind kind, KvBytes key, ByteString value) =>
        new() { Kind = kind, Key = KeyOf(key), Value = value };
}
