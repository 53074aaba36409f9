using System.Collections;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client;

/// <summary>A batch of changes, to be applied in order. An empty batch only moves the cursor.</summary>
public sealed class KvChanges : IReadOnlyList<KvChange>
{
    private readonly KeyPrefix _prefix;

    /// <summary>Creates a batch for a test double. Its cursor is the start of a watch.</summary>
    /// <param name="changes">The changes, in order.</param>
    /// <param name="isCurrent">See <see cref="IsCurrent"/>.</param>
    /// <param name="isFolded">See <see cref="IsFolded"/>.</param>
    public KvChanges(IEnumerable<KvChange> changes, bool isCurrent = true, bool isFolded = false)
    {
        Response = new ChangesResponse { Changes = { changes.Select(ToMessage) }, IsFolded = isFolded };
        Cursor = new KvCursor(0, RevisionMap.Zero);
        IsCurrent = isCurrent;
    }

    internal KvChanges(ChangesResponse response, KvCursor cursor, bool isCurrent, KeyPrefix prefix = default) =>
        (Response, Cursor, IsCurrent, _prefix) = (response, cursor, isCurrent, prefix);

    /// <summary>Gets the position after this batch.</summary>
    public KvCursor Cursor { get; }

    /// <summary>Gets whether everything that was acknowledged before the watch began has been delivered.</summary>
    public bool IsCurrent { get; }

    /// <summary>Gets whether the batch may hold only the last change of a key, or only a part of a write.</summary>
    public bool IsFolded => Response.IsFolded;

    /// <inheritdoc/>
    public int Count => Response.Changes.Count;

    internal ChangesResponse Response { get; }

    /// <summary>Its memory, with the objects around the bytes.</summary>
    internal long Bytes => field > 0 ? field : field = 512 + (128L * Count) + Response.CalculateSize();

    /// <inheritdoc/>
    public KvChange this[int index] => Convert(Response.Changes[index]);

    /// <inheritdoc/>
    public IEnumerator<KvChange> GetEnumerator() => Response.Changes.Select(Convert).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    internal KvChanges Below(KeyPrefix prefix) => new(Response, Cursor, IsCurrent, _prefix.Then(prefix));

    private static Change ToMessage(KvChange change) => new()
    {
        Kind = (ChangeKind)change.Kind,
        Key = ByteString.CopyFrom(change.Key.IsEmpty ? change.Range.Start.Span : change.Key.Span),
        EndKey = ByteString.CopyFrom(change.Range.End.Span),
        Value = ByteString.CopyFrom(change.Value.Span),
        Revision = change.Revision,
    };

    private KvChange Convert(Change change)
    {
        bool isRange = change.Kind is ChangeKind.RangeDeleted or ChangeKind.Reset;
        return new KvChange
        {
            Kind = (KvChangeKind)change.Kind,
            Key = isRange ? default : _prefix.Remove(change.Key.Memory),
            Range = isRange ? _prefix.Remove(new KvRange(change.Key.Memory, change.EndKey.Memory)) : default,
            Value = change.Value.Memory,
            Revision = change.Revision,
        };
    }
}
