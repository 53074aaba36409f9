using static Kv.Cluster.Tests.Races.PausePlace;
using static Kv.Cluster.Tests.Races.WriteKind;

namespace Kv.Cluster.Tests.Races;

/// <summary>The load of a phase. It is narrow, since other operations hide a race by ordering the threads.</summary>
/// <param name="Writes">The kinds of write.</param>
/// <param name="Read">The name of the read path that is most likely to meet a race with them.</param>
/// <param name="Places">Where threads are paused.</param>
internal sealed record Mix(WriteKind[] Writes, string Read, PausePlace[] Places)
{
    public static IReadOnlyList<Mix> All { get; } =
    [
        // Apply against the raft loop.
        new([Put], "Kv get by ReadIndex", [Send]) { Writers = 2 },
        new([Put], "Kv stale get", [Clock, Write]),

        // The row cache.
        new([Put, Delete], "framed get", [Get, Write]),
        new([Put, RangeDelete], "framed get", [Get, Write]) { KeysPerWriter = 3 },

        // The gaps that scans remember.
        new([Put, MassDelete], "framed scan", [Iterator, Snapshot]) { KeysPerWriter = 4 },
        new([Put, RangeDelete], "framed reverse scan", [Iterator, Write]) { KeysPerWriter = 4 },

        // Region time and intents.
        new([Keep], "framed get", [Snapshot, Write]) { Writers = 8 },
        new([Keep], "framed multi-get", [Write]) { Writers = 8 },
        new([Expire], "framed get", [Clock, Get]) { Writers = 8 },
        new([Transaction], "framed get", [Write, Get]),

        // Leases and the bounds of regions.
        new([Put, Delete], "framed get", [Clock, Send]) { KeysPerWriter = 3, ChangesRegions = true },
        new([Put, Keep], "framed scan", [Write, Snapshot]) { KeysPerWriter = 3, ChangesRegions = true },
    ];

    public int Writers { get; init; } = 3;

    public int KeysPerWriter { get; init; } = 1;

    public bool ChangesRegions { get; init; }

    public override string ToString() =>
        $"{string.Join(" and ", Writes)}{(ChangesRegions ? " in changing regions" : "")}, "
        + $"paused at {string.Join(" and ", Places)}";
}
