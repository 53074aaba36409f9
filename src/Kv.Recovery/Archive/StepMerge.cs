using Kv.Base;
using Kv.Client;

namespace Kv.Recovery.Archive;

/// <summary>
/// Reads the rows of several files in one order. It reads only the blocks that can hold keys of the range, each when
/// its first key is due. Memory: the blocks whose keys overlap.
/// </summary>
internal static class StepMerge
{
    private static readonly Comparer<StepRow> Order = Comparer<StepRow>.Create(static (one, other) =>
        one.Row.Key.Span.SequenceCompareTo(other.Row.Key.Span) is var order and not 0
            ? order
            : one.Step.CompareTo(other.Step));

    /// <summary>By rising keys, and those of one key by rising steps. A step may repeat a row.</summary>
    public static IEnumerable<StepRow> Read(IEnumerable<StepFile> files, KvRange range)
    {
        var waiting = new Queue<(StepFile File, RowBlock Block)>(files
            .SelectMany(file => file.Blocks.Where(block => MayHold(block, range)).Select(block => (file, block)))
            .OrderBy(static one => one.block.FirstKey, KeyOrder.Instance));
        var open = new PriorityQueue<IEnumerator<StepRow>, StepRow>(Order);
        while (waiting.Count + open.Count > 0)
        {
            bool hasOpen = open.TryPeek(out IEnumerator<StepRow>? rows, out StepRow least);
            if (waiting.TryPeek(out (StepFile File, RowBlock Block) next)
                && (!hasOpen || least.Row.Key.Span.SequenceCompareTo(next.Block.FirstKey) >= 0))
            {
                waiting.Dequeue();
                rows = next.File.ReadRows(next.Block, range).GetEnumerator();
                if (rows.MoveNext())
                {
                    open.Enqueue(rows, rows.Current);
                }

                continue;
            }

            yield return least;
            _ = rows!.MoveNext() ? open.DequeueEnqueue(rows, rows.Current) : open.Dequeue();
        }
    }

    private static bool MayHold(RowBlock block, KvRange range) =>
        range.Start.Span.SequenceCompareTo(block.LastKey) <= 0
        && (range.End.IsEmpty || range.End.Span.SequenceCompareTo(block.FirstKey) > 0);
}
