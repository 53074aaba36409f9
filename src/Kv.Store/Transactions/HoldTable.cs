// Owns what transactions have left in one region, as apply knows it: the batch being built included. A copy of what aux
// says, without the values, read from there when the region has any (Verdict law). Invariant: the indexes name exactly
// what the marks hold.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;

namespace Kv.Store.Transactions;

/// <summary>The marked keys of a region.</summary>
internal sealed class HoldTable
{
    /// <summary>The objects of one intent or commit record, with its places in the indexes.</summary>
    public const int MarkBytes = 320;

    private readonly SortedDictionary<byte[], KeyMarks> _marks = new(KeyOrder.Instance);
    private readonly Dictionary<TransactionIdentity, SortedSet<byte[]>> _held = [];
    private readonly Dictionary<TransactionIdentity, byte[]> _anchors = [];
    private readonly List<RangeIntent> _ranges = [];

    /// <summary>Marked keys.</summary>
    public int Count => _marks.Count;

    public IReadOnlyList<RangeIntent> Ranges => _ranges;

    /// <summary>An estimate. Nothing that is applied uses it.</summary>
    public long MemoryBytes { get; private set; }

    public static HoldTable Load(IEngineReader engine, RegionDescriptor region)
    {
        var table = new HoldTable();
        var anchors = new SortedSet<byte[]>(KeyOrder.Instance);
        using IEngineIterator rows = engine.Iterate(ColumnFamily.Aux, region.Start, region.End);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            ReadOnlySpan<byte> marks = AuxRecord.ReadMarks(rows.Value);
            if (!marks.IsEmpty)
            {
                table.Set(rows.Key.ToArray(), KeyMarks.Decode(marks).SharingAnchors(anchors));
            }
        }

        return table;
    }

    public KeyMarks? Find(byte[] key) => _marks.GetValueOrDefault(key);

    /// <summary>Keys that the transaction holds, by order.</summary>
    public byte[][] KeysOf(TransactionIdentity transaction) =>
        _held.TryGetValue(transaction, out SortedSet<byte[]>? keys) ? [.. keys] : [];

    /// <summary>The key that has the verdict on the transaction; null = there is none.</summary>
    public byte[]? AnchorOf(TransactionIdentity transaction) => _anchors.GetValueOrDefault(transaction);

    /// <summary>The verdict on the transaction; null = there is none.</summary>
    public Verdict? VerdictOn(TransactionIdentity transaction) => AnchorOf(transaction) is { } anchor
        ? _marks[anchor].Verdicts.First(verdict => verdict.Transaction == transaction)
        : null;

    /// <summary>One hold of each transaction that will change something here, should it take effect.</summary>
    public IEnumerable<Hold> Writers() => _marks.Values
        .SelectMany(static marks => marks.Holds)
        .Where(static hold => hold.Kind is HoldKind.Put or HoldKind.Delete)
        .DistinctBy(static hold => hold.Transaction);

    /// <summary>Transactions that have taken effect by the keys of this region.</summary>
    public IEnumerable<TransactionIdentity> Decided() => _anchors.Keys;

    /// <summary>The first key of [start, end) that may not be written, or not even be read.</summary>
    public (byte[] Key, Hold Hold)? FirstHeld(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool reads)
    {
        foreach ((byte[] key, KeyMarks marks) in _marks)
        {
            if (marks.Holds.Count > 0 && key.AsSpan().SequenceCompareTo(start) >= 0
                && key.AsSpan().SequenceCompareTo(end) < 0 && (reads ? marks.Blocking : marks.Holds[0]) is { } hold)
            {
                return (key, hold);
            }
        }

        return null;
    }

    /// <summary>The array is kept. Null = nothing is left there.</summary>
    public void Set(byte[] key, KeyMarks? marks)
    {
        if (_marks.Remove(key, out KeyMarks? before))
        {
            MemoryBytes -= BytesOf(key, before);
            RemoveHeld(key, before.Holds);
            if (before.Ranges.Count > 0)
            {
                RemoveHeld(key, before.Ranges);
                _ranges.RemoveAll(range => range.Start.AsSpan().SequenceEqual(key));
            }

            foreach (Verdict verdict in before.Verdicts)
            {
                _anchors.Remove(verdict.Transaction);
            }
        }

        if (marks is null)
        {
            Invariant.Require(_marks.Count > 0 || (_held.Count, _anchors.Count, _ranges.Count) == (0, 0, 0));
            return;
        }

        MemoryBytes += BytesOf(key, marks);
        _marks.Add(key, marks.WithoutValues());
        AddHeld(key, marks.Holds);
        if (marks.Ranges.Count > 0)
        {
            AddHeld(key, marks.Ranges);
            _ranges.AddRange(marks.Ranges.Select(range => new RangeIntent(key, range)));
        }

        foreach (Verdict verdict in marks.Verdicts)
        {
            _anchors.Add(verdict.Transaction, key);
        }
    }

    /// <summary>What each table has in its region, together; null = nothing.</summary>
    public static HoldTable? Join(params ReadOnlySpan<(HoldTable? Table, RegionDescriptor Region)> parts)
    {
        var joined = new HoldTable();
        foreach ((HoldTable? table, RegionDescriptor region) in parts)
        {
            foreach ((byte[] key, KeyMarks marks) in table?._marks ?? [])
            {
                if (region.Contains(key))
                {
                    joined.Set(key, marks);
                }
            }
        }

        return joined.Count > 0 ? joined : null;
    }

    /// <summary>What readers look at.</summary>
    public HoldSet ToSet() => new([.. _marks.Keys], [.. _marks.Values], [.. _ranges]);

    private static long BytesOf(byte[] key, KeyMarks marks)
    {
        long bytes = 0;
        for (int i = 0; i < marks.Holds.Count; i++)
        {
            bytes += MarkBytes + Math.Max(key.Length, marks.Holds[i].Anchor.Length);
            bytes += marks.Holds[i].Staged?.Length ?? 0;
        }

        for (int i = 0; i < marks.Ranges.Count; i++)
        {
            bytes += MarkBytes + key.Length + marks.Ranges[i].End!.Length + marks.Ranges[i].Anchor.Length;
        }

        for (int i = 0; i < marks.Verdicts.Count; i++)
        {
            bytes += MarkBytes + key.Length + marks.Verdicts[i].Spans.Length;
        }

        return bytes;
    }

    private void AddHeld(byte[] key, IReadOnlyList<Hold> holds)
    {
        for (int i = 0; i < holds.Count; i++)
        {
            if (!_held.TryGetValue(holds[i].Transaction, out SortedSet<byte[]>? keys))
            {
                keys = new SortedSet<byte[]>(KeyOrder.Instance);
                _held.Add(holds[i].Transaction, keys);
            }

            keys.Add(key);
        }
    }

    /// <summary>A transaction may have several holds at one key.</summary>
    private void RemoveHeld(byte[] key, IReadOnlyList<Hold> holds)
    {
        for (int i = 0; i < holds.Count; i++)
        {
            if (_held.TryGetValue(holds[i].Transaction, out SortedSet<byte[]>? keys) && keys.Remove(key)
                && keys.Count == 0)
            {
                _held.Remove(holds[i].Transaction);
            }
        }
    }

    /// <summary>The transaction's hold on the key; null = it has none.</summary>
    public Hold? HoldOf(TransactionIdentity transaction, byte[] key) =>
        Find(key)?.Holds.FirstOrDefault(hold => hold.Transaction == transaction);

    public bool HasStaged() => _marks.Values.Any(static marks => marks.HasStaged);
}
