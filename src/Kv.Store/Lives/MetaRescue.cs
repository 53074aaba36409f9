// Owns what a start does when a table of meta itself is damaged, before anything relies on what is read there. All rows
// that can be read are written anew in one batch, behind a tombstone over everything older, and only then the damaged
// table goes. For what is lost the regions pay, not the store: outcomes and applied states come back with a snapshot.
using System.Text;
using Kv.Base;
using Kv.Engine;
using Kv.Store.Meta;

namespace Kv.Store.Lives;

/// <summary>Mends the column family in which a store keeps what it knows of itself.</summary>
public static class MetaRescue
{
    private const byte FirstKind = (byte)'A';
    private const byte LastKind = (byte)'Z';
    private const byte Applied = (byte)'A';
    private const byte Outcomes = (byte)'O';
    private const byte Incarnations = (byte)'L';

    /// <summary>Kinds of rows that a store can do without, since it hears them from the others again.</summary>
    private static ReadOnlySpan<byte> Spare => "KSVX"u8;

    /// <summary>
    /// Looks through what every start needs, and mends it if it must. Returns what was lost, for people; null = nothing
    /// is damaged. Throws <see cref="EngineDamagedException"/> when the store cannot know any more who it is.
    /// </summary>
    public static string? Run(IEngine engine)
    {
        byte[]? suspicion = engine.Get(ColumnFamily.Meta, MetaKeys.Suspicion);
        if (suspicion is null && CanStart(engine))
        {
            return null;
        }

        using IEngineBatch batch = engine.NewBatch();
        batch.DeleteRange(ColumnFamily.Meta, [0], [LastKind + 1]);
        var lostKinds = new List<char>();
        var regions = new List<PeerRecord>();
        for (byte kind = FirstKind; kind <= LastKind; kind++)
        {
            MetaRows rows = MetaRows.Read(engine, [kind], [(byte)(kind + 1)]);
            if (kind == Outcomes)
            {
                // Region by region below: what is damaged of one must not cost the others theirs.
                continue;
            }

            if (kind == Incarnations)
            {
                // A gap would make the directory look like an older copy, so its history begins behind it (Life law).
                rows.AfterGap().AddTo(batch);
                continue;
            }

            rows.AddTo(batch);
            if (kind == (byte)'R')
            {
                regions.AddRange(rows.Found
                    .Where(static row => !row.Key.AsSpan().StartsWith(MetaKeys.Spill(0)))
                    .Select(static row => PeerRecord.Decode(row.Value)));
            }

            if (!rows.IsWhole && kind != Applied && !Spare.Contains(kind))
            {
                lostKinds.Add((char)kind);
            }
        }

        // It throws when that very row is damaged: then nobody may guess.
        engine.Get(ColumnFamily.Meta, "I"u8);
        string[] damaged = [.. regions.Where(region => !KeepRegion(engine, batch, region)).Select(
            static region => region.Descriptor.Id.ToString())];
        string told = lostKinds.Count == 0
            ? $"what this store knew of writes to regions was corrupt: {string.Join(", ", damaged)}"
            : $"a part of what this store knew of its peers was corrupt ({string.Concat(lostKinds)})";
        if (lostKinds.Count > 0)
        {
            batch.Put(ColumnFamily.Meta, MetaKeys.Loss, Encoding.UTF8.GetBytes(told));
        }

        engine.Write(batch, sync: true);
        DropCorruptTables(engine, batch, suspicion);

        // Once more: what lies between the keys of a table that went means nothing.
        batch.Delete(ColumnFamily.Meta, MetaKeys.Suspicion);
        engine.Write(batch, sync: true);

        // The store's identity must not be in the write-ahead log alone, on a disk that has just proved to be bad.
        engine.Flush();
        return told;
    }

    /// <summary>
    /// The engine has lost writes that nobody can name: no peer here is trusted from now on. Synced.
    /// </summary>
    public static void NoteLoss(IEngine engine, string reason)
    {
        ArgumentNullException.ThrowIfNull(engine);
        using IEngineBatch batch = engine.NewBatch();
        batch.Put(ColumnFamily.Meta, MetaKeys.Loss, Encoding.UTF8.GetBytes(reason));
        engine.Write(batch, sync: true);
    }

    /// <summary>The next start rewrites meta without this table. Synced.</summary>
    internal static void Suspect(IEngine engine, string table)
    {
        using IEngineBatch batch = engine.NewBatch();
        batch.Put(ColumnFamily.Meta, MetaKeys.Suspicion, Encoding.UTF8.GetBytes(table));
        engine.Write(batch, sync: true);
    }

    private static void DropCorruptTables(IEngine engine, IEngineBatch rows, byte[]? suspicion)
    {
        foreach (TableDamage table in engine.DamagedTables.Where(static table => table.Family == ColumnFamily.Meta))
        {
            engine.DropTable(table, rows);
        }

        // No read meets a corrupt block whose rows are all overwritten, but the next compaction would.
        if (suspicion is { Length: > 0 })
        {
            string file = Encoding.UTF8.GetString(suspicion);
            engine.DropTable(new TableDamage(ColumnFamily.Meta, file, [], [], "found corrupt before the start"), rows);
        }
    }

    /// <summary>All but the outcomes can be read: those are many, and no start needs them.</summary>
    private static bool CanStart(IEngine engine) =>
        MetaRows.Read(engine, [0], [Outcomes]).IsWhole && MetaRows.Read(engine, [Outcomes + 1], [LastKind + 1]).IsWhole;

    /// <summary>
    /// Keeps outcomes and applied state of one region. False = a part is lost: a snapshot has to bring the region anew.
    /// </summary>
    private static bool KeepRegion(IEngine engine, IEngineBatch batch, PeerRecord record)
    {
        RegionId region = record.Descriptor.Id;
        MetaRows outcomes = MetaRows.Read(
            engine, MetaKeys.Outcomes(region, LogIndex.Zero), MetaKeys.OutcomesEnd(region));
        outcomes.AddTo(batch);
        byte[]? applied = null;
        bool isPlaceKnown = true;
        try
        {
            applied = engine.Get(ColumnFamily.Meta, MetaKeys.Applied(region));
        }
        catch (EngineDamagedException)
        {
            isPlaceKnown = false;
        }

        if (record.Life != PeerLife.Live || (outcomes.IsWhole && isPlaceKnown))
        {
            return true;
        }

        if (!DataDamage.IsOnlyCopy(record.Descriptor))
        {
            DataDamage.Add(batch, region, "what this store knew of the region's writes was corrupt");
            return false;
        }

        if (!isPlaceKnown)
        {
            throw new EngineDamagedException(
                $"how far region {region} had come is corrupt, and it has no other copy: put the directory's backup in "
                    + "place", null);
        }

        // Nobody could tell a repeated write any more: those from before are refused (Once law).
        AppliedState state = applied is null
            ? new AppliedState(record.InitialIndex, record.InitialTerm, 0, 0, 0)
            : AppliedState.Read(applied);
        byte[] raised = new byte[AppliedState.BytesMax];
        int length = (state with { Floor = state.StampTime }).Write(raised);
        batch.Put(ColumnFamily.Meta, MetaKeys.Applied(region), raised.AsSpan(0, length));
        return false;
    }
}
