// Owns how a peer comes to life on this store: from what meta and log hold at start, or from a split.
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Protocol;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Peers;

internal sealed class PeerFactory(StoreContext context, SendWindows windows, ReadyLists lists)
{
    /// <summary>The snapshot loop always says how a snapshot ended: the core's patience is a last resort.</summary>
    private const int SnapshotTicks = 100_000;

    private readonly List<LogEntry> _buffer = [];

    /// <summary>A peer that meta says is alive. Its log and applied state were found to fit together.</summary>
    public StorePeer Load(PeerRecord record, PeerDescriptor self, AppliedState applied)
    {
        RegionApplier applier = LoadApplier(record, self, applied);

        // A group that the log has never heard of has made no promise: at the founding, the leader that is to be its
        // first need not wait (Lease law).
        IReadOnlyList<PeerDescriptor> peers = record.Descriptor.Peers;
        PeerId first = record.InitialIndex == StoreMeta.BirthIndex
            ? peers[(int)(record.Descriptor.Id.Value % (ulong)peers.Count)].Id
            : default;
        return Create(record, applier, first);
    }

    /// <summary>What applies a peer's log, without a core.</summary>
    public RegionApplier LoadApplier(PeerRecord record, PeerDescriptor self, AppliedState applied)
    {
        var applier = new RegionApplier(
            new RegionHandle(record.Descriptor, self), record, applied, context.Options.OutcomeBytesMax,
            context.Options.OutcomeAgeMs);
        if (applied.MarkedKeys > 0)
        {
            try
            {
                applier.Holds.Load(context.Engine);
            }
            catch (EngineDamagedException e)
            {
                // Nobody may apply or read here without them: another copy brings them (Damage law). The only copy
                // serves what it has.
                applier.Handle.Damage = DataDamage.IsOnlyCopy(record.Descriptor) ? null : e.Message;
            }
        }

        return applier;
    }

    /// <summary>
    /// A peer of a region that was just split off, or whose snapshot was just installed. It promises what a start does,
    /// except to <paramref name="firstLeader"/> (Split law).
    /// </summary>
    public StorePeer Create(PeerRecord record, RegionApplier applier, PeerId firstLeader)
    {
        StoreOptions options = context.Options;
        RegionDescriptor descriptor = record.Descriptor;
        LogGroupState? log = context.Log.Find(descriptor.Id.Value);
        LogHardState hard = log?.HardState
            ?? new LogHardState(record.InitialTerm.Value, Vote: 0, record.InitialIndex.Value);
        var config = new RaftConfig
        {
            Id = applier.Handle.Self,
            Seed = context.Seed ^ (descriptor.Id.Value * 0x9E3779B97F4A7C15),
            StartedAt = Instant.Now(context.Clock),
            Applied = applier.State.Index,
            ElectionTicks = options.ElectionTicks,
            HeartbeatTicks = options.HeartbeatTicks,
            LeaseMs = options.LeaseMs,
            LeaseDriftMs = options.LeaseDriftMs,
            SnapshotTicks = SnapshotTicks,
            SendWindow = windows.Of(applier.Handle),
            Lists = lists,
            CommitAtOnce = Buggify.At("store.raft.commitAtOnce"),
            FirstLeader = log is null ? firstLeader : default,
        };
        if (Buggify.At("store.raft.tinyWindows"))
        {
            config = config with { InflightCountMax = 2, AppendBytesMax = 64, CommittedBytesPerReadyMax = 64 };
        }

        var storage = new PeerStorage(context.Log, applier.Handle, record.InitialIndex, record.InitialTerm, _buffer);
        var hardState = new HardState(new Term(hard.Term), new PeerId(hard.Vote), new LogIndex(hard.Commit));
        var core = new RaftPeer(config, hardState, Membership.ConfOf(descriptor), storage);
        return new StorePeer(applier.Handle, core, applier, record.Merge, storage.FirstIndex.Previous())
        {
            IsNewborn = log is null,
        };
    }
}
