namespace Kv.Store.Apply;

/// <summary>What an entry needs before it is applied.</summary>
internal enum EntryNeeds : byte
{
    Nothing = 0,

    /// <summary>It reads: the batch must be readable.</summary>
    Reads = 1,

    /// <summary>This version does not know it: the peer stops before it.</summary>
    Stop = 2,

    /// <summary>It changes the region itself: it has a batch of its own (see Change).</summary>
    Alone = 3,

    /// <summary>It removes this very peer: see <see cref="RegionApplier.Removal"/>.</summary>
    Farewell = 4,

    /// <summary>It opens a view: all before it has to be in the engine, and nothing behind it.</summary>
    View = 5,
}
