using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// Mutations to send together. They take effect in the order in which they were added. With a condition, all take
/// effect or none, in any regions. Keys and values are copied. This type is not thread-safe; a batch can be changed or
/// sent again once <c>BatchAsync</c> has returned its task.
/// </summary>
public sealed class WriteBatch
{
    private readonly List<Mutation> _mutations = [];

    // Indexes of the checks of locks, whose keys have their whole prefix already.
    private HashSet<int>? _storedKeys;

    /// <summary>Gets the number of mutations.</summary>
    public int Count => _mutations.Count;

    /// <summary>Gets the total size of the keys and values.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Gets or sets whether the batch must be one write of one region, which watches deliver together. If true, it
    /// throws <see cref="KvSeveralRegionsException"/> when its keys are in several. <see cref="Clear"/> keeps this
    /// setting.
    /// </summary>
    public bool MustBeAtomic { get; set; }

    internal IReadOnlyList<Mutation> Mutations => _mutations;

    /// <summary>Adds a put. Size limits are checked when the batch is sent.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, which may be empty.</param>
    /// <param name="options">Sets or keeps the TTL.</param>
    /// <returns>This batch, for chaining.</returns>
    public WriteBatch Put(KvBytes key, KvBytes value, PutOptions? options = null)
    {
        var put = new Mutation { Key = key.ToByteString(), Value = value.ToByteString() };
        TimeToLive.Set(put, options ?? PutOptions.Default);
        _mutations.Add(put);
        Bytes += key.Length + value.Length;
        return this;
    }

    /// <summary>Adds a delete. A missing key is not an error.</summary>
    /// <param name="key">The key.</param>
    /// <returns>This batch, for chaining.</returns>
    public WriteBatch Delete(KvBytes key) =>
        Add(MutationKind.Delete, key.ToByteString(), ByteString.Empty);

    /// <summary>
    /// Adds a put on the condition that the key does not exist. Conditions see the earlier mutations of the batch. If
    /// one fails, nothing takes effect.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, which may be empty.</param>
    /// <returns>This batch, for chaining.</returns>
    public WriteBatch PutIfAbsent(KvBytes key, KvBytes value) =>
        Add(MutationKind.PutIfAbsent, key.ToByteString(), value.ToByteString());

    /// <summary>
    /// Adds a put on the condition that the key matches an expectation. If the condition fails, nothing takes
    /// effect.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The condition: the key is absent, or has a value or a revision.</param>
    /// <param name="value">The value, which may be empty.</param>
    /// <returns>This batch, for chaining.</returns>
    public WriteBatch CompareAndPut(KvBytes key, KvExpectation expected, KvBytes value) =>
        Add(MutationKind.CompareAndPut, key.ToByteString(), value.ToByteString(), expected.ToMessage());

    /// <summary>
    /// Adds a delete on the condition that the key matches an expectation. If the condition fails, nothing takes
    /// effect.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The value or revision that the key must have.</param>
    /// <returns>This batch, for chaining.</returns>
    public WriteBatch CompareAndDelete(KvBytes key, KvExpectation expected) =>
        Add(MutationKind.CompareAndDelete, key.ToByteString(), ByteString.Empty, expected.ToMessage());

    /// <summary>
    /// Adds the condition that a key matches an expectation, without changing the key. If the condition fails,
    /// nothing takes effect.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The condition: the key is absent, or has a value or a revision.</param>
    /// <returns>This batch, for chaining.</returns>
    public WriteBatch Require(KvBytes key, KvExpectation expected) =>
        Add(MutationKind.Check, key.ToByteString(), ByteString.Empty, expected.ToMessage());

    /// <summary>
    /// Adds the condition that a lock still has this holder, which rejects the late writes of a former holder.
    /// </summary>
    /// <param name="held">The held lock.</param>
    /// <returns>This batch, for chaining.</returns>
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

    /// <summary>Removes all mutations, so that the batch can be reused.</summary>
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

    private WriteBatch Add(MutationKind kind, ByteString key, ByteString value, Expectation? expected = null)
    {
        _mutations.Add(new Mutation { Kind = kind, Key = key, Value = value, Expected = expected });
        Bytes += key.Length + value.Length + (expected?.Value.Length ?? 0);
        return this;
    }
}
