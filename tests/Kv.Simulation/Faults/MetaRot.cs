using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Store.Lives;
using Kv.Testing.Files;

namespace Kv.Simulation.Faults;

/// <summary>Corrupts what a stopped store knows of itself, which its next start has to repair (Damage law).</summary>
internal static class MetaRot
{
    private const int RowsMax = 3;

    /// <summary>A store without its identity, or without the note of the corruption, does not start.</summary>
    private static ReadOnlySpan<byte> SparedKinds => "IN"u8;

    /// <summary>Makes a few rows of one kind unreadable. Returns which; null = other rows are corrupt.</summary>
    public static string? Strike(SimEngineDisk disk, DeterministicRandom random)
    {
        using MemoryEngine engine = MemoryEngine.Open(disk);
        MetaRows all = MetaRows.Read(engine, [0], [byte.MaxValue]);
        if (!all.IsWhole)
        {
            return null;
        }

        byte[][][] kinds =
        [
            .. all.Found.Select(static row => row.Key).Where(static key => !SparedKinds.Contains(key[0]))
                .GroupBy(static key => key[0], static (_, keys) => keys.ToArray()),
        ];
        byte[][] rows = kinds[random.Next(kinds.Length)];
        int first = random.Next(rows.Length);
        int last = Math.Min(rows.Length - 1, first + random.Next(RowsMax));

        // A start does not read the outcomes, so a compaction has to have found those.
        if (rows[0][0] == 'O')
        {
            MetaRescue.Suspect(engine, table: "");
        }

        disk.Damage(ColumnFamily.Meta, rows[first], rows[last]);
        return $"a table with {last - first + 1} meta rows of kind {(char)rows[0][0]}";
    }
}
