using System.Reflection;
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Store.Meta;
using Kv.Store.Offline;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Offline;

/// <summary>What is shown of a folder that no store runs in.</summary>
public sealed class OfflineStoreTests : IDisposable
{
    private const string LogFolder = "/store/log";

    private readonly MemoryFileSystem _files = new();
    private readonly MemoryEngine _engine;
    private readonly SharedLog _log;

    public OfflineStoreTests()
    {
        _engine = MemoryEngine.Open(new SimEngineDisk(_files));
        _log = SharedLog.Open(_files, LogFolder, new SharedLogOptions { SegmentBytes = 64 * 1024, LogId = 7 });
        using IEngineBatch batch = _engine.NewBatch();
        batch.Put(ColumnFamily.Meta, "I"u8, new IdentityRecord { ClusterId = 9, StoreId = 3 }.ToByteArray());
        StoreMeta.AddBirths(batch, [Region(10, "a", "m"), Region(11, "m", "z")]);
        _engine.Write(batch, sync: true);
    }

    public void Dispose()
    {
        _log.Dispose();
        _engine.Dispose();
    }

    [Fact]
    public void Regions_ShowWhereTheyStand()
    {
        OfflineStore store = Read();

        Assert.Equal((9UL, 3UL, 0), (store.Identity.ClusterId, store.Identity.StoreId, store.UnknownRows));
        Assert.Equal([10UL, 11], store.Peers.Select(static peer => peer.Region.Id.Value));
        Assert.All(store.Peers, static peer => Assert.Equal(
            ("live", StoreMeta.BirthIndex.Value, null), (peer.Life, peer.AppliedIndex, peer.Doubt)));
        Assert.Equal((2, 1), (store.Rows['R'], store.Rows['I']));
    }

    [Fact]
    public void RowsOfANewerVersion_AreCountedAndTheOthersShown()
    {
        Put("Znew"u8, "?"u8);
        Put([(byte)'R', 0, 0, 0, 0, 0, 0, 0, 12], [99, 1, 2, 3]);

        OfflineStore store = Read();

        Assert.Equal(2, store.UnknownRows);
        Assert.Equal(2, store.Peers.Count);
    }

    [Fact]
    public void EveryKindOfRowThatIsWritten_IsKnown()
    {
        const BindingFlags all = BindingFlags.Static | BindingFlags.Public;
        Type keys = typeof(Meta.MetaKeys);
        IEnumerable<byte[]> written = keys.GetProperties(all).Where(static one => !one.Name.EndsWith(
                "End", StringComparison.Ordinal)).Select(static one => (byte[])one.GetValue(null)!)
            .Concat(keys.GetMethods(all).Where(static one =>
                one.ReturnType == typeof(byte[]) && !one.IsSpecialName && one.Name != nameof(Meta.MetaKeys.OutcomesEnd))
            .Select(static one => (byte[])one.Invoke(
                null, [.. one.GetParameters().Select(static it => Activator.CreateInstance(it.ParameterType))])!));

        char[] kinds = [.. written.Select(static key => (char)key[0]).Distinct()];

        Assert.True(kinds.Length > 10);
        Assert.All(kinds, static kind => Assert.Contains(kind, OfflineStore.KnownKinds));
    }

    [Fact]
    public void DataThatWasFoundDamaged_IsToldOfItsRegion()
    {
        Put(Meta.MetaKeys.DataDamage(new RegionId(10)), "block 7"u8);

        Assert.Equal(["block 7", null], Read().Peers.Select(static peer => peer.DataDamage));
    }

    [Fact]
    public void LogThatEndsBeforeWhatWasApplied_IsADoubtOfThatRegionAlone()
    {
        Span<byte> applied = stackalloc byte[Meta.AppliedState.BytesMax];
        new Meta.AppliedState(new LogIndex(77), new Term(2), 0, 0, 0).Write(applied);
        Put(Meta.MetaKeys.Applied(new RegionId(11)), applied[..41]);

        OfflineStore store = Read();

        Assert.Null(store.Peers[0].Doubt);
        Assert.Contains("applied index 77 does not fit", store.Peers[1].Doubt, StringComparison.Ordinal);
    }

    [Fact]
    public void RegionThatTheLogAloneKnows_IsNamed()
    {
        var batch = new LogBatch();
        batch.SetHardState(55, new LogHardState(2, 1, 0));
        _log.Write(batch);

        Assert.Equal([55UL], Read().UnknownGroups);
    }

    [Fact]
    public void RegionWhoseFirstSnapshotIsBeingInstalled_IsNotUnknown()
    {
        var batch = new LogBatch();
        batch.SetHardState(55, new LogHardState(2, 1, 0));
        _log.Write(batch);
        Put(Meta.MetaKeys.Install(new RegionId(55)), "marker"u8);

        Assert.Empty(Read().UnknownGroups);
    }

    private static RegionDescriptor Region(ulong id, string start, string end) => new(
        new RegionId(id), KeySpace.ToInternal(System.Text.Encoding.UTF8.GetBytes(start)),
        KeySpace.ToInternal(System.Text.Encoding.UTF8.GetBytes(end)), new Epoch(1, 1),
        [new PeerDescriptor(new PeerId(id * 10), new StoreId(3), PeerRole.Voter)]);

    private OfflineStore Read() => OfflineStore.Read(_engine, _log, _files, "/store/snapshots");

    private void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        using IEngineBatch batch = _engine.NewBatch();
        batch.Put(ColumnFamily.Meta, key, value);
        _engine.Write(batch, sync: true);
    }
}
