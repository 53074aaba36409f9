using System.Globalization;

namespace Kv.Placement;

/// <summary>What a setting's number counts.</summary>
public enum SettingUnit
{
    Count = 0,
    Bytes,
    Ms,
}

/// <summary>A setting of placement that is one whole number; it can be changed while the cluster runs.</summary>
/// <param name="Name">As in a configuration file.</param>
/// <param name="Help">For people.</param>
/// <param name="Unit">What it counts.</param>
/// <param name="Min">Least value.</param>
/// <param name="Max">Greatest value.</param>
/// <param name="Get">Reads it.</param>
/// <param name="With">The same options with another value.</param>
public sealed record PlacementSetting(
    string Name,
    string Help,
    SettingUnit Unit,
    long Min,
    long Max,
    Func<PlacementOptions, long> Get,
    Func<PlacementOptions, long, PlacementOptions> With)
{
    private const long Gibi = 1L << 30;
    private const long DayMs = 86_400_000;

    public static readonly IReadOnlyList<PlacementSetting> All =
    [
        new("placement.regionBytesMax", "regions above this size are split; 0: never", SettingUnit.Bytes, 0,
            1_024 * Gibi, static o => (long)o.RegionBytesMax, static (o, v) => o with { RegionBytesMax = (ulong)v }),
        new("placement.regionKeysMax", "regions with more keys are split; 0: never", SettingUnit.Count, 0,
            1_000_000_000_000, static o => (long)o.RegionKeysMax,
            static (o, v) => o with { RegionKeysMax = (ulong)v }),
        new("placement.regionBytesMin", "regions below this size are merged with a neighbour; 0: never",
            SettingUnit.Bytes, 0, Gibi, static o => (long)o.RegionBytesMin,
            static (o, v) => o with { RegionBytesMin = (ulong)v }),
        new("placement.mergeAfterMs", "time for which small regions must be unchanged before they are merged",
            SettingUnit.Ms, 60_000, 30 * DayMs, static o => o.MergeAfterMs,
            static (o, v) => o with { MergeAfterMs = v }),
        new("placement.regionRequestsMax", "regions with more requests per second, for 10 s, are split; 0: never",
            SettingUnit.Count, 0, 1_000_000_000, static o => (long)o.RegionRequestsMax,
            static (o, v) => o with { RegionRequestsMax = (ulong)v }),
        new("placement.hotRequestsMin",
            "requests per second above the mean at which a store transfers busy leaders; 0: never",
            SettingUnit.Count, 0, 1_000_000_000, static o => o.HotRequestsMin,
            static (o, v) => o with { HotRequestsMin = v }),
        new("placement.hotPercentMax",
            "percent of the mean request rate that a store must also exceed to transfer busy "
                + "leaders", SettingUnit.Count, 101, 10_000,
            static o => o.HotPercentMax, static (o, v) => o with { HotPercentMax = (int)v }),
        new("placement.votersPerRegion", "voting replicas per region, if there are enough stores",
            SettingUnit.Count, 1, 9, static o => o.VotersPerRegion,
            static (o, v) => o with { VotersPerRegion = (int)v }),
        new("placement.storeDownMs",
            "time after which the replicas of an unreachable store are re-created elsewhere", SettingUnit.Ms,
            10_000, 7 * DayMs, static o => o.StoreDownMs, static (o, v) => o with { StoreDownMs = v }),
        new("placement.peerMovesMax", "concurrent replica moves to one store, and from one store; 0: none",
            SettingUnit.Count, 0, 10_000, static o => o.PeerMovesOpenMax,
            static (o, v) => o with { PeerMovesOpenMax = (int)v }),
        new("placement.storeGroups", "1: balancing keeps each region in one group of stores; 0: it uses any stores",
            SettingUnit.Count, 0, 1, static o => o.UsesStoreGroups ? 1 : 0,
            static (o, v) => o with { UsesStoreGroups = v == 1 }),
        new("placement.leaderTransfersMax", "leader transfers per balancing round; 0: none",
            SettingUnit.Count, 0, 10_000, static o => o.TransfersPerRoundMax,
            static (o, v) => o with { TransfersPerRoundMax = (int)v }),
    ];

    public static PlacementSetting? Find(string name) => All.FirstOrDefault(setting => setting.Name == name);

    /// <summary>Why the value cannot be set; null = it can.</summary>
    public string? Refuse(long value) => value < Min || value > Max
        ? string.Create(CultureInfo.InvariantCulture, $"{Name} must be between {Min} and {Max}, not {value}")
        : null;
}
