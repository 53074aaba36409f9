using Google.Protobuf;
using Kv.Base;

namespace Kv.Client.Core;

/// <summary>Maps the keys of a caller to stored keys and back. The default maps each key to itself.</summary>
internal readonly struct KeyPrefix(ReadOnlyMemory<byte> bytes)
{
    public ReadOnlyMemory<byte> Bytes => bytes;

    /// <summary>The whole prefix of a client; null for an implementation that may map keys in its own way.</summary>
    public static KeyPrefix? Of(IKvClient client) => client switch
    {
        KvClient => default(KeyPrefix),
        PrefixedClient prefixed => Of(prefixed.Inner)?.Then(prefixed.Prefix),
        DelegatingKvClient decorator => Of(decorator.Inner),
        _ => null,
    };

    /// <summary>The key below the prefixes that the client is known to add.</summary>
    public static ByteString StoredKey(IKvClient client, byte[] key) =>
        UnsafeByteOperations.UnsafeWrap((Of(client) ?? default).Add(key));

    public KeyPrefix Then(KeyPrefix next) => new(Add(next.Bytes));

    /// <summary>
    /// The stored key, as a copy. An empty key stays empty, so that it is rejected as without a prefix.
    /// </summary>
    public byte[] Add(ReadOnlyMemory<byte> key) => key.IsEmpty ? [] : [.. bytes.Span, .. key.Span];

    /// <summary>The stored range. It leaves out the prefix itself, which stands for no key.</summary>
    public KvRange Add(KvRange range) => bytes.IsEmpty ? range : KvRange.OpenWhereEmpty(
        Add(range.Start.IsEmpty ? new byte[1] : range.Start.Memory),
        range.End.IsEmpty ? KeyOrder.PrefixEnd(bytes.Span) ?? [] : Add(range.End.Memory));

    /// <summary>The caller's key. A key outside the prefix, such as a lock of another client, stays whole.</summary>
    public ReadOnlyMemory<byte> Remove(ReadOnlyMemory<byte> key) =>
        key.Span.StartsWith(bytes.Span) ? key[bytes.Length..] : key;

    /// <summary>The caller's bound of a range; empty if the bound is outside the prefix.</summary>
    public ReadOnlyMemory<byte> RemoveFromBound(ReadOnlyMemory<byte> bound) =>
        bound.Span.StartsWith(bytes.Span) ? bound[bytes.Length..] : default;

    public KvRange Remove(KvRange range)
    {
        ReadOnlyMemory<byte> start = RemoveFromBound(range.Start);
        bool isFirst = !bytes.IsEmpty && start.Span is [0];
        return KvRange.OpenWhereEmpty(isFirst ? default : start, RemoveFromBound(range.End));
    }
}
