namespace Kv.Bench.Loads;

/// <summary>The watches and locks of a target.</summary>
internal interface ICoordination
{
    /// <summary>Returns when the watch of [start, end) is established. It lasts as long as the target.</summary>
    Task WatchAsync(byte[] start, byte[] end, Action onChange);

    /// <summary>Waits for the one fair lock, and releases it.</summary>
    Task TakeTurnAsync();
}
