namespace Kv.Protocol;

/// <summary>Whether work is worth beginning, for clients and stores (Deadline law).</summary>
public static class Deadlines
{
    /// <param name="leftMs">Until its caller stops waiting.</param>
    /// <param name="lastMs">What the last such work took. The next may take a third longer.</param>
    public static bool CanBeMet(long leftMs, long lastMs) => leftMs > lastMs + (lastMs / 3);
}
