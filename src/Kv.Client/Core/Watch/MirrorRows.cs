using System.Collections.Immutable;

namespace Kv.Client.Core;

/// <summary>The rows of a mirror, as the batches so far have left them.</summary>
internal sealed class MirrorRows(long bytesMax)
{
    private const int RowOverheadBytes = 256;

    private static readonly Comparer<KvBytes> Order =
        Comparer<KvBytes>.Create(static (a, b) => a.Span.SequenceCompareTo(b.Span));

    private readonly ImmutableSortedDictionary<KvBytes, KeyValueEntry>.Builder _rows =
        ImmutableSortedDictionary.CreateBuilder<KvBytes, KeyValueEntry>(Order);

    /// <summary>The dictionary cannot list a range without walking all rows.</summary>
    private readonly SortedSet<KvBytes> _keys = new(Order);
    private long _bytes;

    public KvCursor? Cursor { get; private set; }

    /// <summary>The same object as long as nothing has changed.</summary>
    public ImmutableSortedDictionary<KvBytes, KeyValueEntry> Snapshot() => _rows.ToImmutable();

    public void Apply(KvChanges batch)
    {
        foreach (KvChange change in batch)
        {
            foreach (KvBytes key in change.Key.IsEmpty ? KeysOf(change.Range) : [change.Key])
            {
                _bytes -= _keys.Remove(key) ? key.Length + _rows[key].Value.Length + RowOverheadBytes : 0;
                _rows.Remove(key);
            }

            if (change.Kind == KvChangeKind.Put)
            {
                _keys.Add(change.Key);
                _rows[change.Key] = new KeyValueEntry(change.Key, change.Value, change.Revision);
                _bytes += change.Key.Length + change.Value.Length + RowOverheadBytes;
            }
        }

        Cursor = _bytes <= bytesMax ? batch.Cursor : throw new KvException(
            $"the mirror's rows take more than {bytesMax} bytes; raise bytesMax, or mirror a longer prefix");
    }

    private KvBytes[] KeysOf(KvRange range)
    {
        KvBytes last = range.End.IsEmpty ? _keys.Max : range.End;
        return Order.Compare(range.Start, last) > 0
            ? []
            : [.. _keys.GetViewBetween(range.Start, last).Where(range.Contains)];
    }
}
