// Owns how many bytes of entries wait to be sent to each other store, over all regions (Memory law). When that store is
// slow, or catches up on many regions, further entries stay in the log, and their regions wait in a queue.
//
// Invariant: while regions wait for a store, only the region whose turn it is reads entries for that store.
using Kv.Base;
using Kv.Raft;

namespace Kv.Store.Loop;

/// <param name="transport">Knows the bytes of earlier turns that have not left yet.</param>
/// <param name="bytesMax">For each store. The last append may go beyond.</param>
internal sealed class SendWindows(ITransport transport, long bytesMax)
{
    private readonly Dictionary<StoreId, Window> _windows = [];

    /// <summary>The windows that this turn has used, or for which regions wait.</summary>
    private readonly List<Window> _active = [];

    private Window? _entered;

    /// <summary>For the region's core. The system region never waits (System region law).</summary>
    public ISendWindow? Of(RegionHandle region) => region.Id == RegionId.System ? null : new RegionWindow(this, region);

    /// <summary>Finds a waiting region that may send now. Its turn lasts until the next call.</summary>
    public bool TryResume(out RegionId region)
    {
        foreach (Window window in _active)
        {
            window.Resumed = default;
            if (window.Bytes < bytesMax && window.Queue.TryDequeue(out region))
            {
                window.Waiting.Remove(region);
                window.Resumed = region;
                return true;
            }
        }

        region = default;
        return false;
    }

    /// <summary>The transport has the appends of all earlier turns.</summary>
    public void BeginTurn()
    {
        foreach (Window window in _active)
        {
            window.IsActive = window.Queue.Count > 0;
            window.Bytes = window.IsActive ? transport.UnsentAppendBytes(window.Store) : 0;
        }

        _active.RemoveAll(static window => !window.IsActive);
    }

    private bool TryEnter(StoreId store, RegionId region)
    {
        Window window = Activate(store);
        bool hasTurn = window.Queue.Count == 0 || window.Resumed == region;
        if (hasTurn && window.Bytes < bytesMax)
        {
            _entered = window;
            return true;
        }

        if (window.Waiting.Add(region))
        {
            window.Queue.Enqueue(region);
        }

        return false;
    }

    private Window Activate(StoreId store)
    {
        if (!_windows.TryGetValue(store, out Window? window))
        {
            window = new Window(store);
            _windows.Add(store, window);
        }

        if (!window.IsActive)
        {
            window.IsActive = true;
            window.Bytes = transport.UnsentAppendBytes(store);
            _active.Add(window);
        }

        return window;
    }

    private sealed class Window(StoreId store)
    {
        public StoreId Store => store;

        public bool IsActive { get; set; }

        /// <summary>In the transport, and read in this turn.</summary>
        public long Bytes { get; set; }

        public Queue<RegionId> Queue { get; } = new();

        /// <summary>The regions in <see cref="Queue"/>.</summary>
        public HashSet<RegionId> Waiting { get; } = [];

        public RegionId Resumed { get; set; }
    }

    private sealed class RegionWindow(SendWindows all, RegionHandle region) : ISendWindow
    {
        public bool TryEnter(PeerId follower) =>
            all.TryEnter(region.Descriptor.PeerOf(follower)?.Store ?? default, region.Id);

        public void OnSent(long bytes) => all._entered!.Bytes += bytes;
    }
}
