// Owns how many bytes of entries wait to be sent to each other store, over all regions (Memory law). When that store is
// slow, or catches up on many regions, further entries stay in the log, and their regions wait in a queue.
//
// Invariant: while regions wait for a store, only the region whose turn it is reads entries for that store.
using Kv.Base;
using Kv.Raft;

namespace Kv.Store.Loop;

/// <param name="transport">Knows the bytes of earlier turns that have not left yet.</param>
/// <param name="rateOf">The bytes per second that reach a store; null = not known.</param>
/// <param name="bytesMax">For each store. The last append may go beyond.</param>
internal sealed class SendWindows(ITransport transport, Func<StoreId, double?> rateOf, long bytesMax)
{
    /// <summary>The window of an idle link.</summary>
    private const long BytesMin = 512 * 1024;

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
            if (window.HasRoom && window.Queue.TryDequeue(out region))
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
            if (window.IsActive)
            {
                Measure(window);
            }
        }

        _active.RemoveAll(static window => !window.IsActive);
    }

    private bool TryEnter(StoreId store, RegionId region)
    {
        Window window = Activate(store);
        bool hasTurn = window.Queue.Count == 0 || window.Resumed == region;
        if (hasTurn && window.HasRoom)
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
            Measure(window);
            _active.Add(window);
        }

        return window;
    }

    /// <summary>
    /// A window holds what its link carries in a second. All regions wait behind it, and an election wastes it.
    /// </summary>
    private void Measure(Window window)
    {
        long perSecond = (long)(rateOf(window.Store) ?? bytesMax);
        window.Limit = Math.Min(Math.Max(perSecond, BytesMin), bytesMax);
        window.Bytes = transport.UnsentAppendBytes(window.Store);
    }

    private sealed class Window(StoreId store)
    {
        public StoreId Store => store;

        public bool IsActive { get; set; }

        /// <summary>In the transport, and read in this turn.</summary>
        public long Bytes { get; set; }

        public long Limit { get; set; }

        public bool HasRoom => Bytes < Limit;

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
