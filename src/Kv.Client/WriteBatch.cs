using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// Mutations to send together. Several mutations of one key take effect in the order in which they were added, so the
/// last one wins.
/// Keys and values are copied when added. Not safe for use from several threads at once; it may be sent again, or added
/// to, once the call it was given to has returned its task.
/// </summary>
public sealed class WriteBatch
{
    private readonly List<Mutation> _mutations = [];

    // Indexes of the checks of locks, whose keys have their whole prefix already.
    private HashSet<int>? _storedKeys;

    /// <summary>Mutations added so far.</summary>
    public int Count => _mutations.Count;

    /// <summary>Key and value bytes added so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Whether it takes effect as a whole or not at all: it is refused with <see cref="KvSeveralRegionsException"/>
    /// unless all its keys lie in one region. Off: it goes in one part for each region, see
    /// <see cref="KvClient.BatchAsync"/>. <see cref="Clear"/> leaves it as it is.
    /// </summary>
    public bool MustBeAtomic { get; set; }

    internal IReadOnlyList<Mutation> Mutations => _mutations;

    /// <summary>
    /// Sets <paramref name="key"/> to <paramref name="value"/>, which may be empty. Limits are checked when it is sent.
    /// </summary>
    public WriteBatch Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
        Add(MutationKind.Put, ByteString.CopyFrom(key.Span), ByteString.CopyFrom(value.Span));

    /// <summary>Sets a key to a value, both given as text (UTF-8).</summary>
    public WriteBatch Put(string key, string value) =>
        Add(MutationKind.Put, OfKey(key), OfValue(value));

    /// <summary>Sets a key given as text (UTF-8) to a value given as bytes.</summary>
    [OverloadResolutionPriority(-1)]
    public WriteBatch Put(string key, ReadOnlyMemory<byte> value) =>
        Add(MutationKind.Put, OfKey(key), ByteString.CopyFrom(value.Span));

    /// <summary>
    /// Sets <paramref name="key"/> to a value that may end by itself: <see cref="PutOptions.TimeToLive"/>.
    /// </summary>
    public WriteBatch Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, PutOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Add(MutationKind.Put, ByteString.CopyFrom(key.Span), ByteString.CopyFrom(value.Span));
        TimeToLive.Set(_mutations[^1], options);
        return this;
    }

    /// <summary>The same with key and value as text (UTF-8).</summary>
    public WriteBatch Put(string key, string value, PutOptions options) =>
        Put(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), options);

    /// <summary>
    /// Sets a key to a value, each given as text or bytes, with the TTL of <paramref name="options"/>.
    /// </summary>
    [OverloadResolutionPriority(-2)]
    public WriteBatch Put(KvBytes key, KvBytes value, PutOptions? options = null) =>
        Put(key.NotNull(), value.NotNull(), options ?? PutOptions.Default);

    /// <summary>Sets a key unless it exists; key and value are text or bytes.</summary>
    [OverloadResolutionPriority(-2)]
    public WriteBatch PutIfAbsent(KvBytes key, KvBytes value) => PutIfAbsent(key.NotNull(), value.NotNull());

    /// <summary>Sets a key if it is as <paramref name="expected"/>; key and value are text or bytes.</summary>
    [OverloadResolutionPriority(-2)]
    public WriteBatch CompareAndPut(KvBytes key, KvExpectation expected, KvBytes value) =>
        CompareAndPut(key.NotNull(), expected, value.NotNull());

    /// <summary>Deletes <paramref name="key"/>; that it does not exist is no error.</summary>
    public WriteBatch Delete(ReadOnlyMemory<byte> key) =>
        Add(MutationKind.Delete, ByteString.CopyFrom(key.Span), ByteString.Empty);

    /// <summary>Deletes a key given as text (UTF-8).</summary>
    public WriteBatch Delete(string key) => Add(MutationKind.Delete, OfKey(key), ByteString.Empty);

    /// <summary>
    /// Sets <paramref name="key"/>, on the condition that it does not exist. Conditions see what was added before them.
    /// When one does not hold, nothing of the batch in that key's region takes effect; see
    /// <see cref="BatchPartOutcome.ConditionFailed"/>.
    /// </summary>
    public WriteBatch PutIfAbsent(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
        Add(MutationKind.PutIfAbsent, ByteString.CopyFrom(key.Span), ByteString.CopyFrom(value.Span));

    /// <summary>The same with key and value as text (UTF-8).</summary>
    public WriteBatch PutIfAbsent(string key, string value) =>
        Add(MutationKind.PutIfAbsent, OfKey(key), OfValue(value));

    /// <summary>The same with the key as text (UTF-8).</summary>
    [OverloadResolutionPriority(-1)]
    public WriteBatch PutIfAbsent(string key, ReadOnlyMemory<byte> value) =>
        Add(MutationKind.PutIfAbsent, OfKey(key), ByteString.CopyFrom(value.Span));

    /// <summary>
    /// Sets <paramref name="key"/>, on the condition that it is as <paramref name="expected"/>; see
    /// <see cref="PutIfAbsent(ReadOnlyMemory{byte}, ReadOnlyMemory{byte})"/> for the rest.
    /// </summary>
    public WriteBatch CompareAndPut(
        ReadOnlyMemory<byte> key, KvExpectation expected, ReadOnlyMemory<byte> value) =>
        Add(
            MutationKind.CompareAndPut,
            ByteString.CopyFrom(key.Span),
            ByteString.CopyFrom(value.Span),
            expected.ToMessage());

    /// <summary>The same with key and value as text (UTF-8).</summary>
    public WriteBatch CompareAndPut(string key, KvExpectation expected, string value) =>
        Add(
            MutationKind.CompareAndPut,
            OfKey(key),
            OfValue(value),
            expected.ToMessage());

    /// <summary>The same with the key as text (UTF-8).</summary>
    [OverloadResolutionPriority(-1)]
    public WriteBatch CompareAndPut(string key, KvExpectation expected, ReadOnlyMemory<byte> value) =>
        Add(
            MutationKind.CompareAndPut,
            OfKey(key),
            ByteString.CopyFrom(value.Span),
            expected.ToMessage());

    /// <summary>
    /// Deletes <paramref name="key"/>, on the condition that it is as <paramref name="expected"/>, which cannot be
    /// absent; see <see cref="PutIfAbsent(ReadOnlyMemory{byte}, ReadOnlyMemory{byte})"/> for the rest.
    /// </summary>
    public WriteBatch CompareAndDelete(ReadOnlyMemory<byte> key, KvExpectation expected) =>
        Add(
            MutationKind.CompareAndDelete, ByteString.CopyFrom(key.Span), ByteString.Empty, expected.ToMessage());

    /// <summary>The same with the key as text (UTF-8).</summary>
    public WriteBatch CompareAndDelete(string key, KvExpectation expected) =>
        Add(MutationKind.CompareAndDelete, OfKey(key), ByteString.Empty, expected.ToMessage());

    /// <summary>
    /// Nothing of the batch takes effect unless <paramref name="key"/> is as <paramref name="expected"/>. It is not
    /// changed. The batch must be atomic from then on: <see cref="MustBeAtomic"/>.
    /// </summary>
    public WriteBatch Require(ReadOnlyMemory<byte> key, KvExpectation expected)
    {
        MustBeAtomic = true;
        return Add(MutationKind.Check, ByteString.CopyFrom(key.Span), ByteString.Empty, expected.ToMessage());
    }

    /// <summary>The same with the key as text (UTF-8).</summary>
    public WriteBatch Require(string key, KvExpectation expected) =>
        Require(TextBytes.Of(key, nameof(key)), expected);

    /// <summary>
    /// Nothing of the batch takes effect unless the lock still has this holder, as the store decides it at that moment.
    /// The keys have to lie in the region of the lock: give it a name that begins like them.
    /// </summary>
    public WriteBatch Require(KvLock held)
    {
        ArgumentNullException.ThrowIfNull(held);
        if (held.StoredKey is not { } key)
        {
            return Require(held.Name, KvExpectation.Revision(held.Token));
        }

        (_storedKeys ??= []).Add(Count);
        return Require(key.Memory, KvExpectation.Revision(held.Token));
    }

    /// <summary>Empties the batch for use again.</summary>
    public void Clear()
    {
        _mutations.Clear();
        _storedKeys = null;
        Bytes = 0;
    }

    /// <summary>A copy with its keys below a prefix.</summary>
    internal WriteBatch Below(KeyPrefix prefix)
    {
        var copy =
            new WriteBatch { MustBeAtomic = MustBeAtomic, _storedKeys = _storedKeys?.ToHashSet(), Bytes = Bytes };
        foreach (Mutation original in _mutations)
        {
            Mutation mutation = original.Clone();
            if (_storedKeys?.Contains(copy.Count) != true)
            {
                mutation.Key = UnsafeByteOperations.UnsafeWrap(prefix.Add(original.Key.Memory));
            }

            copy.Bytes += mutation.Key.Length - original.Key.Length;
            copy._mutations.Add(mutation);
        }

        return copy;
    }

    private static ByteString OfKey(string key) => TextBytes.ToByteString(key, nameof(key));

    private static ByteString OfValue(string value) => TextBytes.ToByteString(value, nameof(value));

    private WriteBatch Add(MutationKind kind, ByteString key, ByteString value, Expectation? expected = null)
    {
        _mutations.Add(new Mutation { Kind = kind, Key = key, Value = value, Expected = expected });
        Bytes += key.Length + value.Length + (expected?.Value.Length ?? 0);
        return this;
    }
}
