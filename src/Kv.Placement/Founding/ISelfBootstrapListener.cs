namespace Kv.Placement.Founding;

/// <summary>Hears, from the founding pump, how a founder without a cluster gets on.</summary>
public interface ISelfBootstrapListener
{
    /// <summary>The same reason may come again and again.</summary>
    void OnWaiting(string why);

    /// <summary>Called once: the store has to join through these peer addresses.</summary>
    void OnClusterFound(IReadOnlyList<string> seeds);
}
