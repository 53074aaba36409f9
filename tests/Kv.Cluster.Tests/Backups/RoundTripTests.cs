using System.Security.Cryptography;
using System.Text.Json;
using Kv.Client;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Backups;

/// <summary>Whatever a cluster accepts comes back, by every way of copying it.</summary>
public sealed class RoundTripTests
{
    private const int Regions = 64;

    private static readonly string[] Largest = ["--set", $"limits.valueBytesMax={Limits.ValueBytesCeiling}"];
    private static readonly TimeSpan Hours = TimeSpan.FromHours(10);
    private static readonly byte[] Old = "1"u8.ToArray();
    private static readonly KvExpectation IsOld = KvExpectation.Value(Old);

    /// <summary>The key holds <see cref="Old"/> and a sequence, unless the kind needs an absent key.</summary>
    private static readonly Dictionary<MutationKind, Func<KvClient, byte[], byte[], Task>> Writes = new()
    {
        [MutationKind.Put] = async (kv, key, value) => await kv.PutAsync(key, value),
        [MutationKind.Delete] = async (kv, key, _) => await kv.DeleteAsync(key),
        [MutationKind.PutIfAbsent] = async (kv, key, value) =>
            Assert.True((await kv.PutIfAbsentAsync(key, value)).Applied),
        [MutationKind.CompareAndPut] = async (kv, key, value) =>
            Assert.True((await kv.CompareAndPutAsync(key, IsOld, value)).Applied),
        [MutationKind.CompareAndDelete] = async (kv, key, _) =>
            Assert.True((await kv.CompareAndDeleteAsync(key, IsOld)).Applied),
        [MutationKind.GetAndPut] = async (kv, key, value) => await kv.GetAndPutAsync(key, value),
        [MutationKind.DeleteRange] = async (kv, key, _) => await kv.DeleteRangeAsync(KvRange.Key(key)),
        [MutationKind.Sequence] = async (kv, key, _) => await kv.NextSequenceAsync(key, long.MaxValue / 2),
        [MutationKind.SequenceReset] = async (kv, key, _) => await kv.ResetSequenceAsync(key, 3),
        [MutationKind.PutExpiring] = async (kv, key, value) =>
            await kv.PutAsync(key, value, new PutOptions { TimeToLive = Limits.TimeToLiveMax }),
        [MutationKind.Add] = async (kv, key, _) => await kv.AddAsync(key, long.MaxValue - 1),
        [MutationKind.Append] = async (kv, key, value) =>
            await kv.AppendAsync(key, value[..(StoredValue.AppendedBytesMax - Old.Length)]),
        [MutationKind.Check] = async (kv, key, _) =>
            await kv.BatchAsync(new WriteBatch().Require(key, IsOld).Put(key[..2], Old)),
        [MutationKind.PutLease] = async (kv, key, value) => Assert.True(
            (await kv.PutIfAbsentAsync(key, value, new PutOptions { TimeToLive = Hours, IsLease = true })).Applied),
        [MutationKind.Touch] = async (kv, key, _) => Assert.True((await kv.TouchAsync(key, IsOld, 2 * Hours)).Applied),
        [MutationKind.PutKeepingTtl] = async (kv, key, value) =>
            await kv.PutAsync(key, value, new PutOptions { KeepTimeToLive = true }),

        // The second key is in another region, so that an intent is resolved.
        [MutationKind.CheckRange] = async (kv, key, _) => await kv.TransactAsync(async tx =>
        {
            tx.Put(key, $"{(await tx.ScanAsync(KvRange.Key(key))).Count} row");
            tx.Put(new byte[] { (byte)(key[0] + (256 / Regions * 20)) }, "other");
        }),
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void EveryMutationKind_HasAWrite() =>
        Assert.Equal(MutationKinds.All.Select(static row => row.Kind).Order(), Writes.Keys.Order());

    [Fact]
    [Long]
    public async Task EveryMutationKind_AtTheLargestSizes_ComesBackByEveryWay()
    {
        await using BackupLab lab = await BackupLab.StartAsync(Regions, Largest);
        await WriteBaseAsync(lab.Client);
        await lab.JsonAsync("backup", lab["base"]);
        byte[] value = new byte[Limits.ValueBytesCeiling];
        Array.Fill(value, (byte)'v');
        foreach ((MutationKind kind, byte[] key, _) in Keys())
        {
            await Writes[kind](lab.Client, key, value);
        }

        List<string> rows = await RowsOfAsync(lab.Client);
        JsonElement taken = await lab.JsonAsync("backup", lab["differential"], "--base", lab["base"], "--rate", "0");
        await lab.JsonAsync("backup", lab["full"], "--rate", "0");
        (await lab.RunAsync("export", lab["rows.jsonl"], "--sequences")).Succeeded();

        Assert.InRange(taken.GetProperty("regions_read").GetInt32(), Keys().Count(), Regions - 1);
        string[][] ways =
        [
            ["restore", lab["full"], "--advance-sequences=0"],
            ["restore", lab["differential"], "--advance-sequences=0"],
            ["restore", lab["differential"], "--missing"], ["import", lab["rows.jsonl"]],
        ];
        foreach (string[] way in ways)
        {
            await using BackupLab target = await BackupLab.StartAsync(regions: 2, Largest);
            (await target.RunAsync(way)).Succeeded();
            Assert.Equal(rows, await RowsOfAsync(target.Client));
        }

        await lab.JsonAsync("delete-range", "--all", "--save", lab["saved"], "--yes");
        await lab.JsonAsync("restore", lab["saved"], "--missing");
        Assert.Equal(rows, await RowsOfAsync(lab.Client));
    }

    [Fact]
    [Long]
    public async Task Target_WithLowerLimits_GetsNoWrite_AndTheErrorNamesTheSettings()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("a=1", $"b={new string('v', 2_000)}", $"{new string('k', 200)}=1");
        await lab.JsonAsync("backup", lab["full"]);
        await using BackupLab target = await BackupLab.StartAsync(
            regions: 1, "--set", "limits.valueBytesMax=1000", "--set", "limits.keyBytesMax=100");

        JsonElement verified = await lab.JsonAsync("backup", "verify", lab["full"]);

        Assert.Equal(200, verified.GetProperty("key_bytes_max").GetInt32());
        Assert.Equal(2_000, verified.GetProperty("value_bytes_max").GetInt32());
        foreach (string[] how in (string[][])[[], ["--dry-run"], ["--missing"]])
        {
            KvctlResult rejected = await target.RunAsync(["restore", lab["full"], .. how]);
            Assert.Equal(1, rejected.ExitCode);
            Assert.Matches(
                "keyBytesMax from 100 to at least 200 .*valueBytesMax from 1000 to at least 2000", rejected.Error);
        }

        Assert.Equal("", await target.ScanAsync(""));
    }

    [Fact]
    [Long]
    public async Task Target_WithSmallBatches_GetsAllRows()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 300).Select(static i => $"k{i}={new string('v', i * 3)}")]);
        await lab.JsonAsync("backup", lab["full"]);
        foreach (string[] how in (string[][])[[], ["--missing"]])
        {
            await using BackupLab target = await BackupLab.StartAsync(
                regions: 1, "--set", "limits.valueBytesMax=1000", "--set", "limits.keyBytesMax=100",
                "--set", "limits.batchBytesMax=2KiB", "--set", "limits.batchCountMax=10");
            (await target.RunAsync(["restore", lab["full"], .. how])).Succeeded();
            Assert.Equal(await lab.ScanAsync(""), await target.ScanAsync(""));
        }
    }

    [Fact]
    [Long]
    public async Task KeysWithALease_AreData_UnlessTheyAreLocks()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.Client.PutIfAbsentAsync("t/paid", "1", new PutOptions { TimeToLive = Hours }, Token);
        await lab.Client.PutIfAbsentAsync("t/code", "1", new PutOptions { TimeToLive = TimeSpan.FromSeconds(2) });
        await using (await lab.Client.LockAsync("t/lock", Hours, Token))
        {
            await lab.JsonAsync("backup", lab["full"]);
        }

        await lab.Client.DeleteAsync("t/paid", Token);
        await Wait.UntilAsync(async () => await lab.ScanAsync("t/") is { Length: > 0 } left ? left : null);

        JsonElement restored = await lab.JsonAsync("restore", lab["full"], "--missing");

        Assert.Equal("t/paid=1", await lab.ScanAsync("t/"));
        Assert.Equal("t/lock", restored.GetProperty("skipped_locks")[0].GetProperty("key").GetString());
        await lab.JsonAsync("restore", lab["full"], "--missing", "--include-locks");
        Assert.True(await lab.Client.ExistsAsync("t/lock", cancellationToken: Token));
    }

    /// <summary>Each in a region of its own, so that a differential has to notice each write by itself.</summary>
    private static IEnumerable<(MutationKind Kind, byte[] Key, bool HasTtl)> Keys() =>
        from kind in Writes.Keys
        from ttl in (int[])[0, 1]
        let first = (byte)(((2 * (int)kind) + ttl) * (256 / Regions))
        select (kind, (byte[])[first, .. Enumerable.Repeat(byte.MaxValue, Limits.KeyBytesCeiling - 1)], ttl == 1);

    private static async Task WriteBaseAsync(KvClient client)
    {
        foreach ((MutationKind kind, byte[] key, bool hasTtl) in Keys())
        {
            if (kind is not (MutationKind.PutIfAbsent or MutationKind.PutLease))
            {
                await client.PutAsync(key, Old, new PutOptions { TimeToLive = hasTtl ? Hours : null }, Token);
                await client.NextSequenceAsync(key, 5, Token);
            }
        }
    }

    private static async Task<List<string>> RowsOfAsync(KvClient client)
    {
        await using KvView view = await client.OpenViewAsync(KvRange.All, cancellationToken: Token);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return await view.ReadRowsAsync(Token).Select(row =>
            $"{row.Key.Span[0]} {HashOf(row.Key)} {(row.Value is { } value ? HashOf(value) : "-")} {row.Sequence} "
            + $"{((row.Expires ?? row.LeaseEnd) - now)?.TotalHours:0}").ToListAsync(Token);

        static string HashOf(ReadOnlyMemory<byte> bytes) => Convert.ToHexString(SHA256.HashData(bytes.Span), 0, 8);
    }
}
