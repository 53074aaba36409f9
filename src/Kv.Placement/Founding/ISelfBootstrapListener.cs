namespace Kv.Placement.Founding;

/// <summary>Hears, from the founding pump, how a founder without a cluster gets on.</summary>
public interface ISelfBootstrapListener
{
    /// <summary>The same reason may come again and again.</summary>
    void OnWaiting(string why);

    /// <summary>Called once: the store has to join through these peer addresses.</summary>
    void OnClusterFound(IReadOnlyList<string> seeds);

    /// <summary>There is no cluster to join, and the new one would be open, which this store does not allow.</summary>
    void OnOpenBootstrap();
}
