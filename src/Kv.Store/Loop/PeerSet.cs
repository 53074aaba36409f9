using Kv.Base;

namespace Kv.Store.Loop;

/// <summary>
/// The peers of this store: all by region, those that tick now, and those whose core may have something to hand out at
/// the end of this turn.
/// </summary>
internal sealed class PeerSet
{
    private readonly Dictionary<RegionId, StorePeer> _peers = [];
    private readonly SortedDictionary<RegionId, StorePeer> _inOrder = [];
    private readonly List<StorePeer> _awake = [];
    private readonly List<StorePeer> _touched = [];

    public int Count => _peers.Count;

    public SortedDictionary<RegionId, StorePeer>.ValueCollection All => _inOrder.Values;

    /// <summary>Peers that tick now. A peer that stops ticking changes places with the last one.</summary>
    public IReadOnlyList<StorePeer> Awake => _awake;

    public IReadOnlyList<StorePeer> Touched => _touched;

    public StorePeer? Find(RegionId region) => _peers.TryGetValue(region, out StorePeer? peer) ? peer : null;

    /// <summary>Call it for the next region of a batch, before the work on the present one.</summary>
    public void Prefetch(RegionId region) => Find(region)?.Prefetch();

    public void Add(StorePeer peer)
    {
        _peers.Add(peer.Handle.Id, peer);
        _inOrder.Add(peer.Handle.Id, peer);
    }

    public void Remove(StorePeer peer)
    {
        StopTicking(peer);
        _peers.Remove(peer.Handle.Id);
        _inOrder.Remove(peer.Handle.Id);
    }

    public void KeepAwake(StorePeer peer)
    {
        if (peer.AwakePlace < 0)
        {
            peer.MoveTo(_awake.Count);
            _awake.Add(peer);
        }
    }

    public void StopTicking(StorePeer peer)
    {
        if (peer.AwakePlace >= 0)
        {
            StorePeer last = _awake[^1];
            _awake[peer.AwakePlace] = last;
            last.MoveTo(peer.AwakePlace);
            _awake.RemoveAt(_awake.Count - 1);
            peer.MoveTo(-1);
        }
    }

    /// <summary>The peer's Ready is taken at the end of this turn.</summary>
    public void Touch(StorePeer peer)
    {
        if (peer.TryTouch())
        {
            _touched.Add(peer);
        }
    }

    public void ForgetTouched() => _touched.Clear();
}
