// Owns the rows of a batch that is too large for memory (Memory law). They are staged in the engine, outside every
// region. The batch commits with a marker in meta; then the rows are copied to their places, and the marker is removed.
// A start that finds the marker copies them again.
//
// Invariant: without the marker, staged rows mean nothing. With it, its loop applies nothing else, and nobody reads the
// batch's regions.
using Kv.Base;
using Kv.Engine;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

internal sealed class Spill(IEngine engine, long chunkBytes, SpillPace? pace = null, int loop = 0)
{
    /// <summary>Above the prefixes of system and user keys.</summary>
    private const byte Prefix = 0xF0;

    /// <summary>Each loop stages data and aux.</summary>
    private const int FamilyCount = 2;

    private const byte DeletedRow = 0;
    private const byte PutRow = 1;

    /// <summary>No region record has this format, so earlier releases reject a directory with the marker.</summary>
    private const byte MarkerFormat = 0xF0;

    /// <summary>The ranges that were deleted before the staged rows were written.</summary>
    private readonly Overlay _ranges = new();

    private Instant _began;

    private byte[] Start => [Prefix, (byte)(loop * FamilyCount)];

    private byte[] End => [Prefix, (byte)((loop + 1) * FamilyCount)];

    /// <summary>Whether the batch being built has staged rows.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Whether the view shows a batch whose rows are not all in their places.</summary>
    public static bool IsCopying(IEngineReader view) => Enumerable.Range(0, StoreOptions.ApplyLoopsMax)
        .Any(loop => view.Get(ColumnFamily.Meta, MetaKeys.Spill(loop)) is not null);

    /// <summary>The last start may have had more loops than this one.</summary>
    public static void RecoverAll(IEngine engine, long chunkBytes)
    {
        for (int loop = 0; loop < StoreOptions.ApplyLoopsMax; loop++)
        {
            new Spill(engine, chunkBytes, pace: null, loop).Recover();
        }
    }

    /// <summary>At a start, before anything reads data: finishes a committed batch, and discards any other.</summary>
    public void Recover()
    {
        byte[]? marker = engine.Get(ColumnFamily.Meta, MetaKeys.Spill(loop));
        try
        {
            if (marker is not null)
            {
                CopyRows();
            }
            else if (HasRows())
            {
                using IEngineBatch batch = engine.NewBatch();
                Finish(batch);
            }
        }
        catch (EngineDamagedException e)
        {
            if (marker is not null)
            {
                GiveUpRegions(marker, e.Message);
            }
        }
    }

    /// <summary>Moves what the overlay holds into the engine, and empties the overlay.</summary>
    public void Take(Overlay overlay)
    {
        using IEngineBatch batch = engine.NewBatch();
        if (!IsOpen)
        {
            batch.DeleteRange(ColumnFamily.Data, Start, End);
            IsOpen = true;
            _began = pace?.OnBegin() ?? default;
        }

        foreach (ColumnFamily family in Overlay.Families)
        {
            foreach (Overlay.DeletedRange range in overlay.Ranges(family))
            {
                _ranges.DeleteRange(family, range.Start, range.End);
                batch.DeleteRange(ColumnFamily.Data, KeyOf(family, range.Start), KeyOf(family, range.End));
            }

            foreach (Overlay.Row row in overlay.Rows(family))
            {
                byte[] staged = row.Value is null ? [DeletedRow] : [PutRow, .. row.Value];
                batch.Put(ColumnFamily.Data, KeyOf(family, row.Key), staged);
                WriteWhenFull(batch);
            }
        }

        engine.Write(batch, sync: false);
        overlay.Clear();
    }

    /// <inheritdoc cref="Overlay.TryFind"/>
    public bool TryFind(ColumnFamily family, byte[] key, out byte[]? value)
    {
        value = null;
        if (!IsOpen)
        {
            return false;
        }

        if (engine.Get(ColumnFamily.Data, KeyOf(family, key)) is not { } staged)
        {
            return _ranges.TryFind(family, key, out value);
        }

        value = staged[0] == PutRow ? staged[1..] : null;
        return true;
    }

    /// <summary>Writes <paramref name="batch"/>, which has the rows of meta, and then the staged rows.</summary>
    public void Commit(IEngineBatch batch, IReadOnlyList<RegionHandle> regions, bool sync)
    {
        foreach (ColumnFamily family in Overlay.Families)
        {
            foreach (Overlay.DeletedRange range in _ranges.Ranges(family))
            {
                batch.DeleteRange(family, range.Start, range.End);
            }
        }

        batch.Put(ColumnFamily.Meta, MetaKeys.Spill(loop), MarkerOf(regions));
        foreach (RegionHandle region in regions)
        {
            region.BeginCopy();
        }

        engine.Write(batch, sync);
        CopyRows();
        foreach (RegionHandle region in regions)
        {
            region.EndCopy();
        }

        _ranges.Clear();
        IsOpen = false;
        pace?.OnEnd(_began);
    }

    private byte[] KeyOf(ColumnFamily family, ReadOnlySpan<byte> key) =>
        [Prefix, (byte)((loop * FamilyCount) + (int)family), .. key];

    private static byte[] MarkerOf(IReadOnlyList<RegionHandle> regions)
    {
        var output = new System.Buffers.ArrayBufferWriter<byte>();
        var writer = new SpanWriter(output);
        writer.WriteByte(MarkerFormat);
        foreach (RegionHandle region in regions)
        {
            writer.WriteVarUInt64(region.Id.Value);
        }

        return output.WrittenSpan.ToArray();
    }

    private bool HasRows()
    {
        using IEngineIterator rows = engine.Iterate(ColumnFamily.Data, Start, End);
        rows.SeekToFirst();
        return rows.Valid;
    }

    /// <summary>Each chunk has an iterator of its own: an open one keeps flushed memtables in memory.</summary>
    private void CopyRows()
    {
        using IEngineBatch batch = engine.NewBatch();
        byte[]? next = Start;
        while (next is not null)
        {
            next = CopyChunk(next, batch);
            if (next is not null)
            {
                engine.Write(batch, sync: false);
                batch.Clear();
            }
        }

        Finish(batch);
    }

    /// <summary>Returns where the next chunk begins; null = this is the last.</summary>
    private byte[]? CopyChunk(byte[] start, IEngineBatch batch)
    {
        using IEngineIterator rows = engine.Walk(ColumnFamily.Data, start, End);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            if (batch.Count > 0 && batch.ByteCount >= chunkBytes)
            {
                return rows.Key.ToArray();
            }

            var family = (ColumnFamily)(rows.Key[1] % FamilyCount);
            if (rows.Value[0] == PutRow)
            {
                batch.Put(family, rows.Key[2..], rows.Value[1..]);
            }
            else
            {
                batch.Delete(family, rows.Key[2..]);
            }
        }

        return null;
    }

    private void WriteWhenFull(IEngineBatch batch)
    {
        if (batch.ByteCount >= chunkBytes)
        {
            engine.Write(batch, sync: false);
            batch.Clear();
        }
    }

    private void Finish(IEngineBatch batch)
    {
        batch.Delete(ColumnFamily.Meta, MetaKeys.Spill(loop));
        batch.DeleteRange(ColumnFamily.Data, Start, End);
        engine.Write(batch, sync: false);
    }

    /// <summary>The regions lack a part of what they have applied, so they need a snapshot (Damage law).</summary>
    private void GiveUpRegions(byte[] marker, string reason)
    {
        using IEngineBatch batch = engine.NewBatch();
        var reader = new SpanReader(marker.AsSpan(1));
        while (!reader.AtEnd)
        {
            DataDamage.Add(batch, new RegionId(reader.ReadVarUInt64()), reason);
        }

        Finish(batch);
    }
}
