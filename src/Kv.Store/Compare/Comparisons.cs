using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Raft;

namespace Kv.Store.Compare;

/// <summary>
/// Peers of a region are compared every so often (Compare law). The region's leader puts an entry into the log; what
/// each peer holds when it applies that one must be the same everywhere.
/// </summary>
internal sealed class Comparisons(LoopParts loop)
{
    /// <summary>Between two looks for a region that is due.</summary>
    private const int CompareLookMs = 1_000;

    /// <summary>Peers that have not answered by then are not waited for.</summary>
    private const int CompareGiveUpMs = 30 * 60 * 1_000;

    private Comparison? _comparison;
    private Instant _compareLookAt;

    /// <summary>Comparisons of regions led here that have ended since the start.</summary>
    public long ComparedCount { get; private set; }

    /// <summary>Peers that were found to differ from most others of their region.</summary>
    public long DifferingCount { get; private set; }

    public void Tick()
    {
        if (loop.Options.CompareIntervalMs <= 0 || loop.Now.MsSince(_compareLookAt) < CompareLookMs)
        {
            return;
        }

        _compareLookAt = loop.Now;
        if (_comparison is { } running)
        {
            bool isOver = loop.Peers.Find(running.Region) is not { } peer || peer.Core.Term != running.Term
                || loop.Now.MsSince(running.Since) >= CompareGiveUpMs;
            if (isOver)
            {
                _comparison = null;
            }

            return;
        }

        StorePeer? next = null;
        foreach (StorePeer peer in loop.Peers.All)
        {
            if (peer.Core.IsLeader && peer.MayRead && (next is null || peer.CompareDue < next.CompareDue))
            {
                next = peer;
            }
        }

        if (next?.CompareDue <= loop.Now && !next.Pause.IsOn(loop.Now))
        {
            Compare(next);
        }
    }

    /// <summary>Spread over the interval, so that a start brings no flood of them.</summary>
    public Instant FirstDue(RegionId region) => loop.Now.PlusMs(
        (long)((region.Value * 0x9E3779B97F4A7C15 >> 32) * (ulong)Math.Max(0, loop.Options.CompareIntervalMs) >> 32));

    private void Compare(StorePeer peer)
    {
        peer.CompareAt(loop.Now.PlusMs(loop.Options.CompareIntervalMs));
        loop.Sleep.Wake(peer);
        var command = new RegionCommand { Compare = new CompareContent(), RegionTime = peer.Handle.RegionTime };
        byte[] entry = RegionCommandCodec.Encode(command);
        ProposeResult result = peer.Core.Propose(entry, Crc32C.Compute(entry), loop.Now);
        loop.Peers.Touch(peer);
        if (result.IsAccepted)
        {
            _comparison = new Comparison(peer.Handle.Id, result.Term, result.Index, loop.Now);
        }
    }

    /// <summary>What this store's peer held when it applied the entry; null = it cannot tell.</summary>
    public void OnWalked(RegionHandle region, LogIndex index, ulong? digest)
    {
        if (digest is not { } told || loop.Peers.Find(region.Id) is not { } peer || peer.Handle != region)
        {
            return;
        }

        if (peer.Core.IsLeader)
        {
            OnDigest(peer, region.Self, index, told);
        }
        else if (region.Descriptor.PeerOf(peer.Core.Leader) is { } leader)
        {
            loop.Outbox.Notify(peer, leader, NoticeKind.Digest, index, digest: told);
        }
    }

    public void OnDigest(StorePeer peer, PeerId from, LogIndex index, ulong digest)
    {
        if (_comparison is not { } comparison || comparison.Region != peer.Handle.Id || comparison.Index != index)
        {
            return;
        }

        comparison.Digests[from] = digest;
        IEnumerable<PeerDescriptor> awaited = peer.Handle.Descriptor.Peers.Where(
            other => loop.Contacts.IsAlive(other.Store) && !comparison.Digests.ContainsKey(other.Id));
        if (!awaited.Any())
        {
            _comparison = null;
            ComparedCount++;
            Judge(peer, comparison);
        }
    }

    /// <summary>
    /// Most of the region's peers are right; without a majority it only shows that somebody is wrong.
    /// </summary>
    private void Judge(StorePeer peer, Comparison comparison)
    {
        IGrouping<ulong, KeyValuePair<PeerId, ulong>>[] kinds =
        [
            .. comparison.Digests.GroupBy(static one => one.Value).OrderByDescending(static kind => kind.Count()),
        ];
        if (kinds.Length == 1)
        {
            return;
        }

        if (kinds[0].Count() <= comparison.Digests.Count / 2)
        {
            DifferingCount++;
            StoreLog.PeersDiffer(loop.Context.Logger, peer.Handle.Id.Value, comparison.Index.Value);
            return;
        }

        foreach ((PeerId id, _) in kinds.Skip(1).SelectMany(static kind => kind))
        {
            DifferingCount++;
            if (id == peer.Handle.Self)
            {
                loop.Stopped.Distrust(peer, Differs(comparison.Index));
            }
            else if (peer.Handle.Descriptor.PeerOf(id) is { } other)
            {
                loop.Outbox.Notify(peer, other, NoticeKind.Differs, comparison.Index);
            }
        }
    }

    public static string Differs(LogIndex index) =>
        $"at entry {index} its data differed from what most peers of the region held";

    private sealed record Comparison(RegionId Region, Term Term, LogIndex Index, Instant Since)
    {
        public SortedDictionary<PeerId, ulong> Digests { get; } = [];
    }
}
