using Google.Protobuf;
using Kv.Client;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <summary>Consecutive steps as one, in which each key has only its last row.</summary>
internal sealed class MergedSteps
{
    private const int BlockRowsMax = 900;

    private readonly Dictionary<ByteString, (ulong Order, KvViewRow Row)> _rows = [];

    /// <summary>For each key, the order of the last block that has replaced a range around it; 0 = none.</summary>
    private RevisionMap _replaced = RevisionMap.Zero;
    private ulong _order;

    public void Add(StepBlock block)
    {
        _order++;
        if (block.Range is { } range && KeyInterval.Of(range.Start.Span, range.End.Span) is { IsEmpty: false } keys)
        {
            _replaced = _replaced.With(keys, _order);
        }

        foreach (KvViewRow row in block.Rows)
        {
            _rows[UnsafeByteOperations.UnsafeWrap(row.Key)] = (_order, row);
        }
    }

    /// <summary>Blocks that have no key in common, so they can be written in any order.</summary>
    public IEnumerable<StepBlock> ToBlocks()
    {
        var keys = new Queue<ByteString>(Client.Core.ViewReader.Sort(_rows.Keys));
        foreach ((KeyInterval range, ulong replacedBy) in _replaced.Within(KeyInterval.All))
        {
            List<KvViewRow> rows = [];
            while (keys.Count > 0 && range.IsBelowEnd(keys.Peek()))
            {
                (ulong order, KvViewRow row) = _rows[keys.Dequeue()];
                if (order >= replacedBy)
                {
                    rows.Add(row);
                }
            }

            if (replacedBy > 0)
            {
                yield return new StepBlock(new KvRange(range.Start.Memory, range.End.Memory), rows);
                continue;
            }

            foreach (KvViewRow[] part in rows.Chunk(BlockRowsMax))
            {
                yield return new StepBlock(Range: null, part);
            }
        }
    }
}
