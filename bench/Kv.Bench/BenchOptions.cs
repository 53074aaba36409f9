using System.Globalization;
using Kv.Bench.Loads;
using Kv.Bench.Results;

namespace Kv.Bench;

internal sealed record BenchOptions
{
    public const string Usage =
        "usage: Kv.Bench [--regions 8] [--keys 100000] [--value 256] [--seconds 5] [--concurrency 1,64,256] "
        + "[--stores 3] [--trace PERCENT] [--access FLOOD] [--via grpc|http] "
        + "[--kinds put,get,scan,pair,apart,grow,a,b,c,d,e,f,event,crowd,fanout,watched,lock] "
        + "[--pauses N | --snapshot GIB | --backup GIB [--rate MIB] | --restart GIB] [--large KEYS] [--endurance RUNS] "
        + "[--data FOLDER] [--json FILE] [--etcd host:port,... --pids N,...] [--drive SEEDS [--http host:port,...]]";

    public int Regions { get; private init; } = 8;

    public int Stores { get; private init; } = 3;

    /// <summary>The share of operations that are traced, in percent.</summary>
    public int TracePercent { get; private init; }

    /// <summary>Mode on, while another user sends so many times their limit; null = mode off.</summary>
    public int? AccessFlood { get; private init; }

    /// <summary>grpc or http; null = the client library.</summary>
    public string? Via { get; private init; }

    public int Keys { get; private init; } = 100_000;

    public int ValueBytes { get; private init; } = 256;

    public int Seconds { get; private init; } = 5;

    public IReadOnlyList<int> Concurrency { get; private init; } = [1, 64, 256];

    public IReadOnlyList<LoadKind> Kinds { get; private init; } = [LoadKind.Put, LoadKind.Get, LoadKind.Scan];

    /// <summary>So many splits and merges under a load, instead of the usual runs; 0 = none.</summary>
    public int Pauses { get; private init; }

    /// <summary>The snapshot of a region of so many GiB is measured instead; 0 = it is not.</summary>
    public int SnapshotGib { get; private init; }

    /// <summary>A backup of so many GiB is measured instead; 0 = it is not.</summary>
    public int BackupGib { get; private init; }

    /// <summary>Most MiB that the backup reads in a second; 0 = what kvctl presets.</summary>
    public int BackupRate { get; private init; }

    /// <summary>The start of a store with so many GiB is measured instead; 0 = it is not.</summary>
    public int RestartGib { get; private init; }

    /// <summary>The benchmark beyond memory runs instead, with so many keys; 0 = it does not.</summary>
    public int LargeKeys { get; private init; }

    /// <summary>Whether one region is looked at instead of the usual load.</summary>
    public bool IsOfOneRegion => Pauses + SnapshotGib + BackupGib + RestartGib > 0;

    public string? Folder { get; private init; }

    /// <summary>The running cluster of a <see cref="DrivenLoad"/>; null = there is none.</summary>
    public string? DrivenSeeds { get; private init; }

    public string? JsonPath { get; private init; }

    /// <summary>The HTTP addresses of <see cref="DrivenSeeds"/>.</summary>
    public IReadOnlyList<string> HttpAddresses { get; private init; } = [];

    public IReadOnlyList<string> Etcd { get; private init; } = [];

    public IReadOnlyList<int> ProcessIds { get; private init; } = [];

    public static BenchOptions Parse(string[] args)
    {
        var options = new BenchOptions();
        for (int i = 0; i < args.Length; i += 2)
        {
            string value = i + 1 < args.Length ? args[i + 1]
                : throw new ArgumentException($"{args[i]} needs a value; {Usage}");
            options = args[i] switch
            {
                "--regions" => options with { Regions = Number(value, 1, 10_000) },
                "--stores" => options with { Stores = Number(value, 1, 3) },
                "--trace" => options with { TracePercent = Number(value, 0, 100) },
                "--access" => options with { AccessFlood = Number(value, 0, 100) },
                "--via" when value is "grpc" or "http" => options with { Via = value },
                "--keys" => options with { Keys = Number(value, 1_000, 100_000_000) },
                "--value" => options with { ValueBytes = Number(value, 1, 1 << 20) },
                "--seconds" => options with { Seconds = Number(value, 1, 3_600) },
                "--concurrency" => options with { Concurrency = Numbers(value) },
                "--kinds" => options with
                {
                    Kinds =
                    [.. value.Split(',').Select(kind => Enum.Parse<LoadKind>(kind, ignoreCase: true))]
                },
                "--pauses" => options with { Pauses = Number(value, 1, 100_000), Regions = 1 },
                "--snapshot" => options with { SnapshotGib = Number(value, 1, 100), Regions = 1 },
                "--backup" => options with { BackupGib = Number(value, 1, 100), Regions = 1 },
                "--rate" => options with { BackupRate = Number(value, 1, 100_000) },
                "--restart" => options with { RestartGib = Number(value, 1, 1_000), Regions = 1 },
                "--large" => options with { LargeKeys = Number(value, 100_000, 2_000_000_000) },
                "--data" => options with { Folder = value },
                "--drive" => options with { DrivenSeeds = value },
                "--json" => options with { JsonPath = value },
                "--http" => options with { HttpAddresses = value.Split(',') },
                "--etcd" => options with { Etcd = value.Split(',') },
                "--pids" => options with { ProcessIds = Numbers(value) },
                _ => throw new ArgumentException($"unknown option {args[i]}; {Usage}"),
            };
        }

        return options.ValueBytes >= Records.ValueBytesMin
            ? options
            : throw new ArgumentException($"--value is below the {Records.ValueBytesMin} bytes of key and checksum");
    }

    private static int Number(string text, int min, int max) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out int value) && value >= min && value <= max
            ? value
            : throw new ArgumentException($"{text} is not a number from {min} to {max}; {Usage}");

    private static int[] Numbers(string text) => [.. text.Split(',').Select(part => Number(part, 1, int.MaxValue))];
}
