// Owns the steps that put a received snapshot in the place of a region's peer (Snapshot law). Each may be done again
// from Ingest on, by a later life too: the marker says what is to be done, and nothing before Complete takes it away.
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Store.Meta;

namespace Kv.Store.Snapshots;

internal sealed class SnapshotInstall(IEngine engine, SnapshotFiles files)
{
    /// <summary>
    /// Step 2: from here on the install is finished, whatever happens. Regions that this one has taken over elsewhere
    /// end in the same batch: without their peers here its old peer could never come to the merge (Merge law).
    /// </summary>
    public void Mark(SnapshotContent content, IReadOnlyList<PeerRecord> absorbed)
    {
        // From here on the install depends on no batch that a crash may lose, so other regions wait for no flush.
        engine.MakeDurable();
        using IEngineBatch batch = engine.NewBatch();
        foreach (PeerRecord ended in absorbed)
        {
            StoreMeta.AddGrave(batch, ended);
            RegionRows.Delete(batch, ended.Descriptor.Start, ended.Descriptor.End);
        }

        // The tables have no tombstones for these: each table of aux would then overlap all other regions.
        foreach ((byte[] start, byte[] end) in OutcomeKeys.Ranges(content.Descriptor.Start, content.Descriptor.End))
        {
            batch.DeleteRange(ColumnFamily.Aux, start, end);
        }

        batch.Put(ColumnFamily.Meta, MetaKeys.Install(content.Descriptor.Id), content.Encode());
        engine.WriteAhead(batch);
    }

    /// <summary>Step 3: the region's data and aux are the snapshot's, and nothing else of them is left.</summary>
    public void Ingest(SnapshotContent content)
    {
        engine.IngestTable(ColumnFamily.Data, files.PathOf(content.Number, SnapshotFileKind.Data));
        engine.IngestTable(ColumnFamily.Aux, files.PathOf(content.Number, SnapshotFileKind.Aux));
    }

    /// <summary>
    /// Step 4: the region's log starts behind the snapshot. <paramref name="known"/> is the newest term and vote that
    /// the store keeps for the region: a promise outlives the peer's data. Null when it keeps none. A log that agrees
    /// with the snapshot keeps what lies behind it, which was acknowledged: only the data was damaged (Damage law).
    /// </summary>
    public static void AddLogReset(LogBatch batch, SnapshotContent content, LogHardState? known, ISharedLog log)
    {
        ulong group = content.Descriptor.Id.Value;
        if (known is { } kept && log.TryGetTerm(group, content.Index.Value, out ulong term)
            && term == content.Term.Value)
        {
            batch.CutPrefix(group, content.Index.Value, term);

            // An entry that was committed before it was written here went with the peer: it comes again.
            ulong commit = Math.Min(kept.Commit, log.Find(group)!.Value.LastIndex);
            batch.SetHardState(group, kept with { Commit = Math.Max(commit, content.Index.Value) });
            return;
        }

        batch.Reset(group, content.Index.Value, content.Term.Value);
        batch.SetHardState(group, known is { } state && state.Term >= content.Term.Value
            ? state with { Commit = content.Index.Value }
            : new LogHardState(content.Term.Value, Vote: 0, content.Index.Value));
    }

    /// <summary>
    /// Step 5: the peer lives, in one synced batch with its applied state and outcomes; the marker goes with it.
    /// </summary>
    public (PeerRecord Record, AppliedState Applied) Complete(SnapshotContent content)
    {
        using IEngineBatch batch = engine.NewBatch();
        batch.DeleteRange(
            ColumnFamily.Meta, MetaKeys.Outcomes(content.Descriptor.Id, LogIndex.Zero),
            MetaKeys.OutcomesEnd(content.Descriptor.Id));
        AppliedState applied;
        MergeState? merge;
        using (IFile state = files.Open(content.Number, SnapshotFileKind.State))
        {
            (applied, merge) = StateFile.Read(state, content, batch);
        }

        byte[] appliedBytes = new byte[AppliedState.BytesMax];
        int length = applied.Write(appliedBytes);
        batch.Put(ColumnFamily.Meta, MetaKeys.Applied(content.Descriptor.Id), appliedBytes.AsSpan(0, length));
        var record = new PeerRecord(content.Descriptor, PeerLife.Live, content.Index, content.Term) { Merge = merge };
        WriteEnd(batch, record);
        return (record, applied);
    }

    /// <summary>
    /// Instead of step 5, when what the marker names is damaged: the region's data is half gone, so its peer keeps
    /// what there is and does nothing any more (Damage law).
    /// </summary>
    public void Quarantine(SnapshotContent content)
    {
        using IEngineBatch batch = engine.NewBatch();
        WriteEnd(batch, new PeerRecord(content.Descriptor, PeerLife.Quarantined, content.Index, content.Term));
    }

    private void WriteEnd(IEngineBatch batch, PeerRecord record)
    {
        batch.Put(ColumnFamily.Meta, MetaKeys.Region(record.Descriptor.Id), record.Encode());
        batch.Delete(ColumnFamily.Meta, MetaKeys.Install(record.Descriptor.Id));
        if (record.Life == PeerLife.Live)
        {
            StoreMeta.ClearDoubts(batch, record.Descriptor.Id);
        }

        engine.WriteAhead(batch);
    }
}
