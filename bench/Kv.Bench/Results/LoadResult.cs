using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Bench.Results;

[JsonConverter(typeof(JsonStringEnumConverter<LoadKind>))]
internal enum LoadKind
{
    Put,
    Get,
    Scan,

    /// <summary>A transaction that sets two neighbouring keys.</summary>
    Pair,

    /// <summary>A transaction that sets two keys, half of the key space apart.</summary>
    Apart,

    /// <summary>Transactions that scan a room and book a seat: all in one room, and in one of 1,000.</summary>
    Room,
    Rooms,

    /// <summary>Puts of new keys.</summary>
    Grow,

    /// <summary>YCSB's workloads, as bench/turns/README.md lists them.</summary>
    A,
    B,
    C,
    D,
    E,
    F,

    /// <summary>Watches and locks, as bench/turns/README.md lists them.</summary>
    Event,
    Crowd,
    Fanout,
    Watched,
    Lock,

    /// <summary>Reads one key, and replaces its value if it is unchanged.</summary>
    Hot,

    /// <summary>Scans the rows that bench/turns/bulk.py has imported.</summary>
    Browse,
}

/// <summary>
/// Figures of one run. As a line of JSON they are what <c>--json</c> writes and what bench/turns/README.md asks of
/// other programs.
/// </summary>
internal sealed record LoadResult(
    string Target, LoadKind Kind, int Concurrency, long Operations, double Seconds, double P50Ms, double P99Ms,
    double P999Ms, double CpuMicrosPerOperation, double ResidentMegabytes, double SyncsPerOperation = double.NaN,
    double DiskBytesPerOperation = double.NaN, double AllocatedBytesPerOperation = double.NaN,
    double WriteAmplification = double.NaN, IReadOnlyList<double>? RatesOverTime = null)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };

    public double PerSecond => Operations / Seconds;

    public string ToJson() => JsonSerializer.Serialize(this, Json);
}
