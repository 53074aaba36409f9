using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Meta;
using Kv.Store.Snapshots;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Snapshots;

/// <summary>The install is a redo: whatever cuts it short, a start finishes it or finds the old peer whole.</summary>
public sealed class SnapshotInstallTests
{
    /// <summary>The steps of an install, apart: a crash may come before, between and behind them.</summary>
    private const int Steps = 6;

    public static TheoryData<int> CrashPoints => [.. Enumerable.Range(0, Steps + 1)];

    [Theory]
    [MemberData(nameof(CrashPoints))]
    public void E5_PowerGoesAfterAStep_StartFinishesOrFindsTheOldPeer(int stepsDone)
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            using var place = new InstallPlace();
            place.Run(stepsDone);
            place.Target.Crash(new DeterministicRandom(seed));
            place.Target.Start();
            place.Check(isNew: stepsDone > 0, $"seed {seed}");
        }
    }

    [Fact]
    public void E5_PowerGoesAgainWhileAStartFinishes_TheNextOneDoes()
    {
        for (int stepsDone = 1; stepsDone <= Steps; stepsDone++)
        {
            int cuts = 0;
            for (bool isCut = true; isCut; cuts++)
            {
                using var place = new InstallPlace();
                place.Run(stepsDone);
                place.Target.Crash(new DeterministicRandom(5));
                place.Target.Files.PowerCutAtMutation = place.Target.Files.MutationCount + cuts + 1;
                isCut = !StartsWhole(place.Target);
                place.Check(isNew: true, $"{stepsDone} steps, then a cut at change {cuts} of the disk");
            }

            Assert.InRange(cuts, 3, 100);
        }
    }

    [Theory]
    [InlineData(MemoryEngineSite.Ingest, 0)]
    [InlineData(MemoryEngineSite.Ingest, 1)]
    [InlineData(MemoryEngineSite.Write, 0)]
    [InlineData(MemoryEngineSite.SyncWal, 0)]
    [InlineData(MemoryEngineSite.SyncWal, 1)]
    public void E5_EngineFailsWhileAStartFinishes_TheNextOneDoes(MemoryEngineSite site, int skip)
    {
        for (int stepsDone = 1; stepsDone < 5; stepsDone++)
        {
            using var place = new InstallPlace();
            place.Run(stepsDone);
            place.Target.Crash(new DeterministicRandom(7));
            place.Target.EngineDisk.FailNext(site, skip);
            Assert.False(StartsWhole(place.Target));
            place.Check(isNew: true, $"{stepsDone} steps");
        }
    }

    [Fact]
    public void E4_PowerGoesRightAfterTheInstall_NothingOfItIsLost()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[2].Add(region, index: 300, keys: 100, seed: 3);
        rig[1].Send(rig[1].Add(region, index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[2].Installed.Count > 0);
        rig[2].Crash(new DeterministicRandom(1));
        rig[2].Start();

        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
        Assert.Equal(900UL, rig[2].Log.Find(2)!.Value.TruncatedIndex);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void E1_StoreOpensOnWhatAnInstallLeaves_PeerStandsAtTheSnapshot(bool wasThere)
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        if (wasThere)
        {
            rig[2].Add(region, index: 300, keys: 100, seed: 3);
        }

        rig[1].Send(rig[1].Add(region, index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[2].Installed.Count > 0);
        using LocalStore store = LocalStore.Open(rig[2].Context);
        RegionShowResponse? shown = null;
        StoreStatus? status = null;
        store.DescribeRegion(region.Id, response => shown = response);
        store.Describe(now => status = now);
        store.Pumps[0].RunOnce();

        Assert.Empty(status!.Stopped);
        Assert.Equal((901UL, 900UL), (shown!.LogFirst, shown.LogLast));
        Assert.Equal((900UL, wasThere ? 3UL : 2UL), (shown.Status.Applied, shown.Status.Term));
    }

    [Theory]
    [InlineData(SnapshotFileKind.Data, false)]
    [InlineData(SnapshotFileKind.Aux, true)]
    [InlineData(SnapshotFileKind.State, false)]
    [InlineData(SnapshotFileKind.State, true)]
    public void E9_MarkedFileIsDamagedOrGone_PeerIsQuarantined(SnapshotFileKind kind, bool isGone)
    {
        using var place = new InstallPlace();
        place.Run(stepsDone: 2);
        string path = place.Files.PathOf(place.Content.Number, kind);
        place.Target.Crash(new DeterministicRandom(1));
        if (isGone)
        {
            place.Target.Files.Delete(path);
        }
        else
        {
            place.Target.Files.FlipBit(path, 20, 1);
        }

        place.Target.Start();

        Assert.Equal(PeerLife.Quarantined, place.Target.Record(place.Region)?.Life);
        Assert.Null(place.Target.Engine.Get(ColumnFamily.Meta, MetaKeys.Install(place.Region.Id)));
        Assert.Equal(0, place.Target.CountFiles());
    }

    [Fact]
    public void E3_OlderThanThePeer_IsNotEvenHandedOver()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[2].Add(region, index: 901, keys: 100, seed: 3);
        ulong before = rig[2].Hash(region);
        rig[1].Send(rig[1].Add(region, index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.True(rig[1].Sent[0].Ok);
        Assert.Empty(rig[2].Received);
        Assert.Equal(before, rig[2].Hash(region));
    }

    [Fact]
    public void E3_LogReachesBeyondTheSnapshot_NothingAcknowledgedIsCutOff()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[2].Add(region, index: 300, keys: 100, seed: 3);
        var batch = new LogBatch();
        batch.Append(2, [.. Enumerable.Range(301, 700).Select(i => new LogEntry((ulong)i, 2, 0, default, 0))]);
        rig[2].Log.Write(batch);
        rig[1].Send(rig[1].Add(region, index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.True(rig[1].Sent[0].Ok);
        Assert.Empty(rig[2].Received);
        Assert.Equal(1_000UL, rig[2].Log.Find(2)!.Value.LastIndex);
    }

    /// <summary>Row E3: a new leader sends its own snapshot while the old one's is being installed.</summary>
    [Fact]
    public void E3_NewerOneComesWhileOneIsInstalled_PeerEndsAtTheNewer()
    {
        using var rig = new SnapshotRig(stores: 3);
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[2].Add(region, index: 300, keys: 100, seed: 3);
        rig[2].Decide = _ => { };
        rig[1].Send(rig[1].Add(region, index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[2].Received.Count > 0);
        rig[3].Send(rig[3].Add(region, index: 950, keys: 200), to: 2);
        rig.Pass(2_000);

        rig[2].Decide = null;
        rig[2].Install(rig[2].Received[0]);
        rig.PassUntil(() => rig[1].Sent.Count > 0 && rig[3].Sent.Count > 0);
        if (!rig[3].Sent[0].Ok)
        {
            rig[3].Send(rig[3].Find(region), to: 2);
            rig.PassUntil(() => rig[3].Sent.Count > 1);
        }

        Assert.True(rig[3].Sent[^1].Ok);
        Assert.Equal(950UL, StoreMeta.ReadApplied(rig[2].Engine, rig[2].Record(region)!).Index.Value);
        Assert.Equal(rig[3].Hash(region), rig[2].Hash(region));
        Assert.Equal(0, rig[2].CountFiles());
    }

    [Fact]
    public void E3_PeerMovedOnSinceItCame_InstallIsRefusedAsImpossible()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[2].Decide = _ => { };
        rig[1].Send(rig[1].Add(region, index: 900, keys: 100), to: 2);
        rig.PassUntil(() => rig[2].Received.Count > 0);
        rig[2].Add(region, index: 950, keys: 10);
        rig[2].Install(rig[2].Received[0]);
        Assert.Throws<InvariantViolationException>(rig.Settle);
    }

    [Fact]
    public void RegionIsWrittenWhileItIsMade_SnapshotIsOfOneMoment()
    {
        using var rig = new SnapshotRig();
        SnapshotStore store = rig[1];
        RegionDescriptor region = rig.Region(2, "d", "m");
        store.Add(region, index: 10, keys: 50);
        ulong before = store.Hash(region);
        var files = new SnapshotFiles(store.Files, store.Folder);
        using SnapshotMaker maker = SnapshotMaker.Begin(store.Engine, files, number: 1, region.Id)!;
        using IEngineBatch batch = store.Engine.NewBatch();
        batch.Put(ColumnFamily.Data, SnapshotStore.Key("e"), [1]);
        batch.Put(ColumnFamily.Aux, SnapshotStore.Key("e"), [1]);
        store.Engine.Write(batch, sync: false);
        long bytes = 1_000_000;
        SnapshotContent content = maker.Step(ref bytes)!;

        var install = new SnapshotInstall(store.Engine, files);
        install.Ingest(content);

        Assert.Equal(10UL, install.Complete(content).Applied.Index.Value);
        Assert.Equal(before, store.Hash(region));
    }

    [Fact]
    public void Start_FilesOfEarlierLives_AreRemoved()
    {
        using var rig = new SnapshotRig();
        foreach (string name in (string[])["0000000000000001.data", "0000000000000001.state", "other"])
        {
            rig[2].Files.Open($"/snapshots/{name}", create: true).Dispose();
        }

        rig[2].Files.SyncDirectory("/snapshots", SyncSites.SnapshotFolderSync);
        rig[2].Crash(new DeterministicRandom(1));
        rig[2].Start();
        Assert.Equal(0, rig[2].CountFiles());
        rig[2].Crash(new DeterministicRandom(2));
        Assert.Equal(0, rig[2].CountFiles());
        rig[2].Start();
    }

    [Fact]
    public void StateFile_AnyBitFlipped_IsRefused()
    {
        using var place = new InstallPlace();
        string path = place.Files.PathOf(place.Content.Number, SnapshotFileKind.State);
        int length = place.Target.Files.Peek(path).Length;
        using IEngineBatch batch = place.Target.Engine.NewBatch();
        using IFile file = place.Target.Files.Open(path, create: false);
        for (int i = 0; i < length; i++)
        {
            place.Target.Files.FlipBit(path, i, i % 8);
            Assert.Throws<MalformedDataException>(() => StateFile.Read(file, place.Content, batch));
            place.Target.Files.FlipBit(path, i, i % 8);
        }

        Assert.Equal(900UL, StateFile.Read(file, place.Content, batch).Applied.Index.Value);
        SnapshotContent other = place.Content with { Index = new LogIndex(899) };
        Assert.Throws<MalformedDataException>(() => StateFile.Read(file, other, batch));
    }

    /// <summary>True when the store started; false when something cut that short, and then it started again.</summary>
    private static bool StartsWhole(SnapshotStore store)
    {
        try
        {
            store.Start();
            store.Files.PowerCutAtMutation = null;
            return true;
        }
        catch (Exception e) when (e is PowerCutException or EngineException)
        {
            store.Crash(new DeterministicRandom(11));
            store.Start();
            return false;
        }
    }

    /// <summary>A store with an old peer, two neighbours, and a whole snapshot that waits for its install.</summary>
    private sealed class InstallPlace : IDisposable
    {
        private readonly SnapshotRig _rig = new();
        private readonly RegionDescriptor _before;
        private readonly RegionDescriptor _after;
        private readonly (ulong, ulong) _neighbours;
        private readonly ulong _old;
        private readonly ulong _new;

        public InstallPlace()
        {
            Region = _rig.Region(2, "d", "m");
            _before = _rig.Region(3, "a", "d");
            _after = _rig.Region(4, "m", "z");
            Target.Add(Region, index: 300, keys: 60, seed: 3);
            Target.Add(_before, index: 80, keys: 5);
            Target.Add(_after, index: 90, keys: 5);
            Target.Decide = _ => { };
            _rig[1].Send(_rig[1].Add(Region, index: 900, keys: 50), to: 2);
            _rig.PassUntil(() => Target.Received.Count > 0);
            Content = Target.Received[0].Content;
            Files = new SnapshotFiles(Target.Files, Target.Folder);
            _neighbours = (Target.Hash(_before), Target.Hash(_after));
            _old = Target.Hash(Region);
            _new = _rig[1].Hash(Region);
        }

        public SnapshotStore Target => _rig[2];

        public RegionDescriptor Region { get; }

        public SnapshotContent Content { get; }

        public SnapshotFiles Files { get; }

        public void Run(int stepsDone)
        {
            var install = new SnapshotInstall(Target.Engine, Files);
            Action[] steps =
            [
                () => install.Mark(Content, []),
                () => Target.Engine.IngestTable(
                    ColumnFamily.Data, Files.PathOf(Content.Number, SnapshotFileKind.Data)),
                () => Target.Engine.IngestTable(
                    ColumnFamily.Aux, Files.PathOf(Content.Number, SnapshotFileKind.Aux)),
                ResetLog,
                () => install.Complete(Content),
                () => Files.Remove(Content.Number),
            ];
            Assert.Equal(Steps, steps.Length);
            foreach (Action step in steps.Take(stepsDone))
            {
                step();
            }
        }

        public void Check(bool isNew, string what)
        {
            LogGroupState log = Target.Log.Find(Region.Id.Value)!.Value;
            PeerRecord record = Target.Record(Region)!;
            ulong applied = StoreMeta.ReadApplied(Target.Engine, record).Index.Value;
            Assert.True(Target.Hash(Region) == (isNew ? _new : _old), what);
            Assert.True(_neighbours == (Target.Hash(_before), Target.Hash(_after)), what);
            Assert.Equal(PeerLife.Live, record.Life);

            // Row E1: no gap between what is applied and where the log begins.
            Assert.InRange(applied, log.TruncatedIndex, log.LastIndex);
            Assert.Equal(isNew ? 900UL : 300UL, applied);
            Assert.Equal((3UL, 9UL), (log.HardState.Term, log.HardState.Vote));
            Assert.Equal(0, Target.CountFiles());
        }

        public void Dispose() => _rig.Dispose();

        private void ResetLog()
        {
            var batch = new LogBatch();
            SnapshotInstall.AddLogReset(batch, Content, Target.Log.Find(Region.Id.Value)?.HardState, Target.Log);
            Target.Log.Write(batch);
        }
    }
}
