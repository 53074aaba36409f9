// Owns the removal of data that no peer of this store answers for: what is left when a region has come back from a
// snapshot with a smaller range than its old peer had, since the rest went to other stores meanwhile. While the store
// runs nobody can see it, and whatever takes such a range in replaces it; so a start is early enough.
// After an unsafe recovery it may be the last copy there is, and stays (Finding law).
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Store.Meta;

namespace Kv.Store.Lives;

internal static class StrayData
{
    /// <summary>
    /// Deletes it before any peer is loaded, and when installs that were cut short are finished. Costs four seeks for
    /// each gap between the ranges held, and is done anew if it is lost. Removes nothing on a store that ever had a
    /// peer of a recovered region: recovery leaves a part of an old range out when others hold what lies before it. Nor
    /// where peers may have been forgotten, before placement can replace them.
    /// </summary>
    /// <returns>How many ranges held some.</returns>
    public static int Remove(IEngine engine)
    {
        try
        {
            return RemoveAll(engine);
        }
        catch (EngineDamagedException)
        {
            // It hurts nobody, and waits for a start at which the damage is mended.
            return 0;
        }
    }

    private static int RemoveAll(IEngine engine)
    {
        if (ForgottenPeers.IsNews(engine))
        {
            return 0;
        }

        PeerRecord[] records = [.. StoreMeta.ReadRegions(engine)];
        if (records.Any(static one => one.Descriptor.Epoch.ConfVersion >= Protocol.Epoch.RecoveryStep))
        {
            return 0;
        }

        RegionDescriptor[] held =
        [
            .. records.Where(static one => one.Life is PeerLife.Live or PeerLife.Quarantined)
                .Select(static one => one.Descriptor).OrderBy(static region => region.Start, KeyOrder.Instance),
        ];
        using IEngineIterator data = engine.Iterate(ColumnFamily.Data, KeySpace.SystemStart, KeySpace.UserEnd);
        using IEngineIterator aux = engine.Iterate(ColumnFamily.Aux, KeySpace.SystemStart, end: null);
        using IEngineBatch batch = engine.NewBatch();
        byte[] at = KeySpace.SystemStart;
        int found = 0;
        foreach (RegionDescriptor region in held)
        {
            found += Clear(batch, data, aux, at, region.Start);
            at = KeyOrder.Instance.Compare(region.End, at) > 0 ? region.End : at;
        }

        found += Clear(batch, data, aux, at, KeySpace.UserEnd);
        if (found > 0)
        {
            engine.Write(batch, sync: false);
        }

        return found;
    }

    private static int Clear(
        IEngineBatch batch, IEngineIterator data, IEngineIterator aux, byte[] start, byte[] end)
    {
        if (KeyOrder.Instance.Compare(start, end) >= 0 || !Array.Exists(RegionRows.Of(start, end), HoldsAny))
        {
            return 0;
        }

        RegionRows.Delete(batch, start, end);
        return 1;

        bool HoldsAny(RowRange range)
        {
            IEngineIterator rows = range.Family == ColumnFamily.Data ? data : aux;
            rows.Seek(range.Start);
            return rows.Valid && rows.Key.SequenceCompareTo(range.End) < 0;
        }
    }
}
