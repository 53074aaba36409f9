using Kv.Engine;

namespace Kv.Store.Lives;

/// <summary>
/// Rows of meta between two keys, read from both ends up to whatever damage lies between. <paramref name="IsWhole"/>:
/// there is none.
/// </summary>
internal sealed record MetaRows(IReadOnlyList<KeyValuePair<byte[], byte[]>> Found, bool IsWhole)
{
    /// <summary>How many of the first rows lie before the damage.</summary>
    private int CountBeforeGap { get; init; }

    public static MetaRows Read(IEngineReader engine, byte[] start, byte[] end)
    {
        var found = new List<KeyValuePair<byte[], byte[]>>();
        if (TryWalk(engine, start, end, forward: true, found))
        {
            return new MetaRows(found, IsWhole: true);
        }

        byte[] from = found.Count > 0 ? [.. found[^1].Key, 0] : start;
        int countBeforeGap = found.Count;
        TryWalk(engine, from, end, forward: false, found);
        return new MetaRows(found, IsWhole: false) { CountBeforeGap = countBeforeGap };
    }

    /// <summary>All rows, or those behind the damage if there is any.</summary>
    public MetaRows AfterGap() => new([.. Found.Skip(CountBeforeGap)], IsWhole);

    public void AddTo(IEngineBatch batch)
    {
        foreach ((byte[] key, byte[] value) in Found)
        {
            batch.Put(ColumnFamily.Meta, key, value);
        }
    }

    private static bool TryWalk(
        IEngineReader engine, byte[] start, byte[] end, bool forward, List<KeyValuePair<byte[], byte[]>> found)
    {
        try
        {
            using IEngineIterator rows = engine.Iterate(ColumnFamily.Meta, start, end);
            if (forward)
            {
                rows.SeekToFirst();
            }
            else
            {
                rows.SeekToLast();
            }

            while (rows.Valid)
            {
                found.Add(new(rows.Key.ToArray(), rows.Value.ToArray()));
                if (forward)
                {
                    rows.Next();
                }
                else
                {
                    rows.Prev();
                }
            }

            return true;
        }
        catch (EngineDamagedException)
        {
            return false;
        }
    }
}
