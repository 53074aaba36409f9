namespace Kv.Orleans.Clustering;

/// <summary>
/// A membership table. It is one value, so that no read sees a version without its change. Its ETags are inside it,
/// so that removing dead silos invalidates none.
/// </summary>
internal sealed record StoredMembership(int Version, string ETag, IReadOnlyList<StoredSilo> Silos)
{
    public static StoredMembership Empty { get; } = new(0, "0", []);

    public StoredSilo? Find(SiloAddress silo)
    {
        string address = silo.ToParsableString();
        return Silos.FirstOrDefault(one => one.Address == address);
    }

    /// <summary>The next table, in which this entry is added or replaced.</summary>
    public StoredMembership With(MembershipEntry entry, int version)
    {
        string eTag = Guid.NewGuid().ToString("N");
        var silo = StoredSilo.From(entry, eTag);
        return new StoredMembership(version, eTag, [.. Silos.Where(one => one.Address != silo.Address), silo]);
    }
}
