namespace Kv.Orleans.Clustering;

/// <summary>One row of the membership table.</summary>
internal sealed record StoredSilo(
    string Address, string ETag, SiloStatus Status, IReadOnlyList<StoredSilo.Suspicion> Suspicions, int ProxyPort,
    string? Machine, string? SiloName, string? RoleName, int UpdateZone, int FaultZone, DateTime StartTime,
    DateTime AliveTime)
{
    public static StoredSilo From(MembershipEntry entry, string eTag) => new(
        entry.SiloAddress.ToParsableString(), eTag, entry.Status,
        [.. (entry.SuspectTimes ?? []).Select(static one => new Suspicion(one.Item1.ToParsableString(), one.Item2))],
        entry.ProxyPort, entry.HostName, entry.SiloName, entry.RoleName, entry.UpdateZone, entry.FaultZone,
        entry.StartTime, entry.IAmAliveTime);

    public MembershipEntry ToEntry() => new()
    {
        SiloAddress = SiloAddress.FromParsableString(Address),
        Status = Status,
        SuspectTimes =
            [.. Suspicions.Select(static one => Tuple.Create(SiloAddress.FromParsableString(one.By), one.At))],
        ProxyPort = ProxyPort,
        HostName = Machine!,
        SiloName = SiloName!,
        RoleName = RoleName!,
        UpdateZone = UpdateZone,
        FaultZone = FaultZone,
        StartTime = StartTime,
        IAmAliveTime = AliveTime,
    };

    public StoredSilo WithHeartbeat(IReadOnlyDictionary<string, DateTime> heartbeats) =>
        heartbeats.TryGetValue(Address, out DateTime time) && time > AliveTime ? this with { AliveTime = time } : this;

    /// <summary>A silo that crashes while it joins or stops may never be declared dead.</summary>
    public bool IsDefunctSince(DateTime time) =>
        Status != SiloStatus.Active && StartTime < time && AliveTime < time && Suspicions.All(one => one.At < time);

    internal sealed record Suspicion(string By, DateTime At);
}
