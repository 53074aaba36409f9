using Kv.Engine;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

/// <summary>
/// Regions that give their data up because a part of it is damaged (Damage law). It happens here, since nobody else
/// knows at any moment which regions there are, and nobody else writes to them.
/// </summary>
internal sealed partial class ApplyLoop
{
    private readonly List<RegionHandle> _givenUp = [];

    /// <summary>Hears of regions that have just given up their data here, when that is durable.</summary>
    public Action<IReadOnlyList<RegionHandle>>? DataGivenUp { get; set; }

    /// <summary>
    /// All regions that may have keys in the table give their data up, durably; then the table goes, so that it stands
    /// in the way of neither compactions nor what takes its place. Null when it is gone, else why it has to stay.
    /// </summary>
    private string? GiveUp(TableDamage table)
    {
        WriteBatch();
        RegionHandle[] holders = [.. _table.All.Where(region => DataDamage.Touches(table, region.Descriptor))];
        if (Array.Find(holders, static region => DataDamage.IsOnlyCopy(region.Descriptor)) is { } only)
        {
            return $"region {only.Id} has no other copy";
        }

        foreach (RegionHandle region in holders)
        {
            if (region.Damage is null)
            {
                GiveUpData(region.Applier!, table.Reason);
            }
            else if (!region.Applier!.IsGone)
            {
                // Found when the peer was made from a snapshot, perhaps, and written nowhere.
                DataDamage.Add(_batch.Inner, region.Id, region.Damage);
            }
        }

        _batch.Write(sync: true);
        TellGivenUp();
        try
        {
            _engine.DropTable(table);
            return null;
        }
        catch (EngineDamagedException e)
        {
            // It named another one, whose turn comes.
            return e.Message;
        }
    }

    /// <summary>False = what the entry had to read is damaged: the region has given its data up.</summary>
    private bool TryApply(RegionApplier applier, in Entry entry, ProposalBatch? proposal)
    {
        int firstResult = _results.Count;
        AppliedState before = applier.State;
        try
        {
            applier.Apply(entry, _batch, _guarded, _results, proposal?.Writes, Observer);
            return true;
        }
        catch (EngineDamagedException e)
        {
            _results.RemoveRange(firstResult, _results.Count - firstResult);
            applier.GoBackTo(before);
            GiveUpData(applier, e.Message);
            return false;
        }
    }

    /// <summary>In the batch being built, so that what was applied by half is never taken for whole.</summary>
    private void GiveUpData(RegionApplier applier, string reason)
    {
        applier.Unload();
        applier.Handle.Damage = reason;
        DataDamage.Add(_batch.Inner, applier.Handle.Id, reason);
        _givenUp.Add(applier.Handle);
    }

    private void TellGivenUp()
    {
        if (_givenUp.Count > 0)
        {
            DataGivenUp?.Invoke([.. _givenUp]);
            _givenUp.Clear();
        }
    }
}
