using System.Text;
using Kv.Base;
using Kv.Ctl.Tests.Fakes;
using Kv.Engine.Files;
using Kv.Recovery.Backup;

namespace Kv.Ctl.Tests.Backup;

public sealed class BackupVerifyTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-backup-").FullName;
    private readonly CtlRun _ctl = new();
    private readonly SampleBackup _sample = new(seed: 5, rowCount: 2_000);

    public BackupVerifyTests() => _sample.Write(new PosixFileSystem(), _folder);

    private string Manifest => Path.Combine(_folder, "manifest.json");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Verify_OfAWholeBackup_SaysWhatItIs()
    {
        CtlResult result = await VerifyAsync("-o", "json");

        Assert.Equal(0, result.ExitCode);
        Assert.Contains("\"whole\": true", result.Output, StringComparison.Ordinal);
        Assert.Contains("\"keys\": 2000", result.Output, StringComparison.Ordinal);
        Assert.Contains("\"region_count\": 3", result.Output, StringComparison.Ordinal);
    }

    /// <summary>Any bit of any file.</summary>
    [Fact]
    [Seeded]
    public async Task Verify_OfAChangedBit_NamesTheFile()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        foreach (string path in Directory.GetFiles(_folder))
        {
            byte[] bytes = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
            for (int i = 0; i < 20; i++)
            {
                byte[] changed = [.. bytes];
                changed[random.Next(changed.Length - 1)] ^= (byte)(1 << random.Next(8));
                await File.WriteAllBytesAsync(path, changed, TestContext.Current.CancellationToken);
                CtlResult result = await VerifyAsync();
                Assert.True(result.ExitCode is 1 or 6, $"exit code {result.ExitCode}");
                Assert.Contains(Path.GetFileName(path), result.Error, StringComparison.Ordinal);
            }

            await File.WriteAllBytesAsync(path, bytes, TestContext.Current.CancellationToken);
        }

        Assert.Equal(0, (await VerifyAsync()).ExitCode);
    }

    [Fact]
    [Sweep]
    public void Manifest_WithAnyOneBitChanged_IsRefusedAsDamaged()
    {
        byte[] bytes = File.ReadAllBytes(Manifest);
        Assert.Matches("\"manifest_checksum\": \"[0-9]*[a-f]", Encoding.UTF8.GetString(bytes));
        for (int bit = 0; bit < bytes.Length * 8; bit++)
        {
            byte[] changed = [.. bytes];
            changed[bit / 8] ^= (byte)(1 << (bit % 8));

            Exception? refusal = Record.Exception(() => ManifestJson.Read(changed));

            Assert.True(
                refusal is FormatException || (refusal is NotSupportedException
                    && refusal.Message.Contains("corrupt", StringComparison.Ordinal)),
                $"bit {bit % 8} of byte {bit / 8}: {refusal?.ToString() ?? "it is read"}");
        }
    }

    [Fact]
    public async Task Verify_OfLostAndForeignFiles_SaysWhatIsWrong()
    {
        string first = Path.Combine(_folder, "region-000000.rows");
        string second = Path.Combine(_folder, "region-000001.rows");
        byte[] bytes = await File.ReadAllBytesAsync(first, TestContext.Current.CancellationToken);

        await File.WriteAllBytesAsync(first, bytes[..^1], TestContext.Current.CancellationToken);
        (await VerifyAsync()).FailedWith(6, "region-000000.rows", "the file is truncated", $"{bytes.Length}");

        await File.WriteAllBytesAsync(first, new byte[bytes.Length], TestContext.Current.CancellationToken);
        (await VerifyAsync()).FailedWith(6, "region-000000.rows", "not a backup file");

        File.Delete(first);
        (await VerifyAsync()).FailedWith(6, "region-000000.rows", "missing");

        File.Delete(second);
        (await VerifyAsync()).FailedWith(6, "region-000000.rows", "missing", "and 1 other file");
    }

    /// <summary>A file of the same length from a backup of the same rows, made at another time.</summary>
    [Fact]
    public async Task Verify_OfAFileOfAnotherBackup_NamesIt()
    {
        string path = Path.Combine(_folder, "region-000001.rows");
        byte[] bytes = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
        Guid.NewGuid().ToByteArray().CopyTo(bytes, BackupFormat.FileHeaderBytes - 16);
        await File.WriteAllBytesAsync(path, bytes, TestContext.Current.CancellationToken);

        (await VerifyAsync()).FailedWith(6, "region-000001.rows", "another backup");
    }

    [Fact]
    public async Task Verify_OfWhatIsNoFinishedBackup_SaysWhy()
    {
        string text = await File.ReadAllTextAsync(Manifest, TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(
            Manifest, text.Replace("\"kvstore_backup\": 1", "\"kvstore_backup\": 3", StringComparison.Ordinal),
            TestContext.Current.CancellationToken);
        (await VerifyAsync()).FailedWith(1, "has format 3", "supports 2", "newer kvctl");

        await File.WriteAllTextAsync(Manifest, text.Replace("ssd", "hdd", StringComparison.Ordinal), Encoding.UTF8,
            TestContext.Current.CancellationToken);
        (await VerifyAsync()).FailedWith(6, "manifest.json", "changed");

        File.Move(Manifest, Path.Combine(_folder, "unfinished.json"));
        (await VerifyAsync()).FailedWith(1, "unfinished backup", "kvctl backup");

        File.Delete(Path.Combine(_folder, "unfinished.json"));
        (await VerifyAsync()).FailedWith(1, "manifest.json", "not a backup");

        (await _ctl.RunAsync("backup", "verify", _folder + "-not")).FailedWith(1, "is not a directory");
    }

    /// <summary>The manifest has numbers, no names: nothing that it says leads out of the folder.</summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(7)]
    public async Task Verify_OfAManifestWithAnotherNumber_StaysInTheFolder(int number)
    {
        BackupManifest manifest = _sample.Manifest;
        await SaveAsync(manifest with
        {
            Regions = [manifest.Regions[0] with { Number = number }, .. manifest.Regions.Skip(1)],
        });

        (await VerifyAsync()).FailedWith(6, _folder, "region-", "missing");
    }

    [Fact]
    public async Task Verify_OfAManifestWithAGap_IsDamage()
    {
        BackupManifest manifest = _sample.Manifest;
        foreach (BackupRegion[] regions in (BackupRegion[][])
            [
                [], [.. manifest.Regions.Skip(1)], [.. manifest.Regions.Take(2)],
                [manifest.Regions[0], manifest.Regions[2]], [.. manifest.Regions.Reverse()],
                [manifest.Regions[0], manifest.Regions[1] with { Number = 0 }, manifest.Regions[2]],
            ])
        {
            await SaveAsync(manifest with { Regions = regions });

            (await VerifyAsync()).FailedWith(6, "manifest.json", "region");
        }
    }

    private Task<CtlResult> VerifyAsync(params string[] more) => _ctl.RunAsync(["backup", "verify", _folder, .. more]);

    private Task SaveAsync(BackupManifest manifest) => File.WriteAllBytesAsync(
        Manifest, ManifestJson.Write(manifest).ToArray(), TestContext.Current.CancellationToken);
}
