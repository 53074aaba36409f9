using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;

namespace Kv.Ctl.Tests.Backup;

/// <summary>A backup of made-up rows in three regions.</summary>
internal sealed class SampleBackup
{
    private static readonly byte[][] Starts = [[], [90], [200]];

    public SampleBackup(ulong seed, int rowCount)
    {
        var random = new DeterministicRandom(seed);
        var keys = new SortedSet<byte[]>(KeyOrder.Instance);
        while (keys.Count < rowCount)
        {
            keys.Add([(byte)random.Next(256), .. RandomRows.Bytes(random, lengthMax: 8)]);
        }

        Rows = [.. keys.Select(key => RandomRow(key, random))];
    }

    public IReadOnlyList<KvViewRow> Rows { get; }

    public BackupManifest Manifest { get; private set; } = new()
    {
        Id = Guid.Parse("00112233-4455-6677-8899-aabbccddeeff"),
        ClusterId = 7,
        Time = DateTimeOffset.UnixEpoch.AddDays(20_000),
        IsOneMoment = true,
        Settings = new Dictionary<string, string> { ["placement.peerMovesMax"] = "16" },
        Rules = new Rules { SpreadBy = { "zone", "rack" }, Required = { ["disk"] = "ssd" } },
        Regions = [],
    };

    /// <summary>Writes it as 'kvctl backup' does.</summary>
    public void Write(IFileSystem files, string folder)
    {
        using var writer = BackupWriter.Begin(files, folder, Manifest with { Regions = [] });
        var regions = new List<BackupRegion>();
        for (int i = 0; i < Starts.Length; i++)
        {
            byte[] end = i + 1 < Starts.Length ? Starts[i + 1] : [];
            using RegionFileWriter file = writer.Open(new BackupRegion
            {
                Number = i,
                Start = Starts[i],
                End = end,
                Revision = 1_000,
                Time = Manifest.Time,
            });
            foreach (KvViewRow row in Rows.Where(row => KeyOrder.Instance.Compare(row.Key, Starts[i]) >= 0
                && (end.Length == 0 || KeyOrder.Instance.Compare(row.Key, end) < 0)))
            {
                file.Add(row);
            }

            regions.Add(file.Finish());
        }

        Manifest = Manifest with { Regions = regions };
        writer.Finish(Manifest);
    }

    /// <summary>Asserts that the folder holds exactly this.</summary>
    public void IsIn(IFileSystem files, string folder)
    {
        var backup = FinishedBackup.Open(files, folder);
        Assert.Equal(ManifestJson.Write(Manifest).ToArray(), ManifestJson.Write(backup.Manifest).ToArray());
        KvViewRow[] read =
        [
            .. backup.Manifest.Regions.SelectMany(backup.ReadBlocks).SelectMany(static block => block),
        ];
        Assert.Equal(Rows.Select(Describe), read.Select(Describe));
    }

    public static string Describe(KvViewRow row) =>
        $"{Convert.ToHexString(row.Key.Span)} {(row.Value is { } value ? Convert.ToHexString(value.Span) : "-")} "
        + $"{row.Revision} {row.Expires:O} {row.Lease} {row.Sequence}";

    private static KvViewRow RandomRow(byte[] key, DeterministicRandom random)
    {
        bool hasValue = random.Next(8) != 0;
        int end = hasValue ? random.Next(8) : 0;
        return new KvViewRow
        {
            Key = key,
            Value = hasValue ? RandomRows.Bytes(random, lengthMax: 300) : default(ReadOnlyMemory<byte>?),
            Revision = hasValue ? (ulong)random.Next(1_000) : 0,
            Expires = end == 1 ? DateTimeOffset.UnixEpoch.AddMicroseconds(random.Next(int.MaxValue)) : null,
            Lease = end == 2 ? TimeSpan.FromMilliseconds(random.Next(100_000)) : null,
            Sequence = hasValue && random.Next(4) != 0 ? null : random.Next(int.MaxValue),
        };
    }
}
