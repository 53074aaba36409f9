using Kv.Base;

namespace Kv.Placement.Balance;

/// <summary>A store with its share after the decisions of a <see cref="PeerPlan"/> so far.</summary>
internal sealed class PlannedStore(StoreView view, StoreShare share)
{
    private long _receivedBytes;

    public StoreView View { get; } = view;

    public StoreId Id => View.Id;

    /// <summary>Whether it takes peers. A store that is low on space only gives them away.</summary>
    public bool Takes { get; } = view.MayHold;

    public int Peers { get; private set; } = share.Peers;

    public long Bytes { get; private set; } = share.Bytes;

    public StoreSpace Space { get; private set; } = view.Space;

    /// <summary>How many more peers may be moved to it or from it now.</summary>
    public int Room { get; private set; } = view.Room;

    public long MeanPeerBytes => Bytes / Math.Max(1, Peers);

    public static int ByCount(PlannedStore one, PlannedStore other) =>
        one.Peers != other.Peers ? one.Peers.CompareTo(other.Peers)
        : one.Bytes != other.Bytes ? one.Bytes.CompareTo(other.Bytes)
        : one.Id.CompareTo(other.Id);

    /// <summary>
    /// Whether a peer of the region would leave it with enough space. While it is installed, a snapshot takes twice its
    /// size.
    /// </summary>
    public bool Fits(RegionView region) => region.Bytes <= Space.SpareBytes + Space.MarginBytes
        && region.Bytes <= (View.FreeBytes / 2) - _receivedBytes && !region.IsOn(Id);

    /// <summary>
    /// Whether it accepts so many bytes only for evenness: if it stays well below the fill at which it would give them
    /// away again, or emptier than their store is.
    /// </summary>
    public bool Welcomes(long bytes, PlannedStore from)
    {
        double fill = Space.FillWith(bytes);
        return Takes && (fill <= StoreSpace.LowFill || fill < Math.Min(from.Space.Fill, 1));
    }

    public void Receive(long bytes)
    {
        (Peers, Bytes, Room) = (Peers + 1, Bytes + bytes, Room - 1);
        Space = Space.Receive(bytes);
        _receivedBytes += bytes;
    }

    public void Give(long bytes)
    {
        (Peers, Bytes, Room) = (Peers - 1, Bytes - bytes, Room - 1);
        Space = Space.Give(bytes);
    }
}
