// Owns the writes that a caller's transaction has buffered, and has sent with a read so that the read sees them.
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

internal sealed class PendingWrites(IReadOnlyList<Mutation> all)
{
    private readonly ILookup<ByteString, Mutation> _byKey = all.ToLookup(static one => one.Key, SeededKeys.Comparer);
    private readonly Dictionary<ByteString, (KeyValue? Row, bool IsReplaced)> _applied = new(SeededKeys.Comparer);

    public IReadOnlyList<Mutation> All => all;

    /// <summary>What the transaction sees of a key. A row that it has written has the revision 0.</summary>
    /// <returns>Null = absent; and whether the writes replace the stored row, which then needs no proof.</returns>
    public (KeyValue? Row, bool IsReplaced) Apply(ByteString key, GetResult stored)
    {
        if (!_byKey.Contains(key))
        {
            return (RoutedReads.RowOf(key, stored), IsReplaced: false);
        }

        if (!_applied.TryGetValue(key, out (KeyValue? Row, bool IsReplaced) applied))
        {
            IEnumerable<Mutation> writes = _byKey[key];
            byte[]? value = OwnWrites.ValueAfter(stored.Found ? stored.Value.ToByteArray() : null, writes);
            applied.Row = value is null ? null : new KeyValue
            {
                Key = key,
                Value = UnsafeByteOperations.UnsafeWrap(value),
                TtlMs = writes.Aggregate(stored.Found ? stored.TtlMs : (ulong?)null, OwnWrites.ChangeTtl) ?? 0,
            };
            applied.IsReplaced = writes.First().Kind is MutationKind.Put or MutationKind.PutExpiring
                or MutationKind.Delete;
            _applied[key] = applied;
        }

        return applied;
    }
}
