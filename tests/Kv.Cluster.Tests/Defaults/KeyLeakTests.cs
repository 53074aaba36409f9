using System.Diagnostics;
using System.Net;
using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Cluster.Tests.Backups;
using Kv.Cluster.Tests.Faults;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Overload;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>Keys reach neither other users of the cluster nor other accounts of the machine.</summary>
[System.Runtime.Versioning.SupportedOSPlatform("linux")]
public sealed class KeyLeakTests
{
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Denials_OfRanges_NameNoRegionBound()
    {
        await using BackupLab lab = await BackupLab.StartAsync(regions: 1, Examples.WithApi);
        (await lab.RunAsync("region", "split", "--key", "session/secret1", "--key", "session/secret2")).Succeeded();
        (await lab.RunAsync("role", "grant", "own", "write", "--prefix", "ann/")).Succeeded();
        string ann = (await lab.RunAsync("user", "add", "ann", "--role", "own")).Succeeded().Output.Trim();
        string root = (await lab.RunAsync("user", "add", "root", "--role", "admin")).Succeeded().Output;
        await File.WriteAllTextAsync(lab["root.token"], root, Token);
        (await lab.RunAsync("access", "mode", "on", "--token-file", lab["root.token"])).Succeeded();
        await using var kv = new KvClient(new KvClientOptions { Seeds = lab.Cluster.Seeds, Token = ann });
        var range = new KvRange("a", "z");
        List<string> denials = [];

        Func<Task>[] calls =
        [
            async () => await kv.ScanAsync(range, Token).ToListAsync(Token),
            async () => await kv.ScanAsync(range, reverse: true, cancellationToken: Token).ToListAsync(Token),
            async () => await kv.DeleteRangeAsync(range, Token),
            async () => await kv.WatchAsync(range, cancellationToken: Token).FirstAsync(Token),
            () => kv.TransactAsync(async transaction => await transaction.ScanAsync(range), Token),
        ];
        foreach (Func<Task> call in calls)
        {
            denials.Add((await Assert.ThrowsAsync<KvAccessDeniedException>(call)).ToString());
        }

        using HttpClient http = Flood.NewClient();
        http.DefaultRequestHeaders.Authorization = new("Bearer", ann);
        foreach (string route in (string[])["scan", "watch", "range"])
        {
            using var request = new HttpRequestMessage(
                route == "range" ? HttpMethod.Delete : HttpMethod.Get,
                $"http://{lab.Cluster.Stores[0].Addresses.Http}/v1/{route}?start=a&end=z");
            using HttpResponseMessage response = await http.SendAsync(request, Token);
            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
            denials.Add(await response.Content.ReadAsStringAsync(Token));
        }

        Assert.All(denials, static denial => Assert.Contains("user ann lacks", denial, StringComparison.Ordinal));
        Assert.All(denials, static denial => Assert.DoesNotContain("secret", denial, StringComparison.Ordinal));
    }

    [Fact]
    [Sweep]
    [Seeded]
    public async Task Split_ByCount_MakesBoundsThatAreNoWholeKey()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        string[] keys = [.. Enumerable.Range(0, 2_000).Select(_ => $"session/{random.NextUInt64():x16}")
            .Order(StringComparer.Ordinal)];
        await using BackupLab lab = await BackupLab.StartAsync(regions: 1);
        await lab.PutAsync([.. keys.Select(static key => $"{key}=v")]);
        ulong region = Assert.Single(await lab.Client.RegionsAsync(Token)).Id;

        (await lab.RunAsync("region", "split", $"{region}", "--count", "8")).Succeeded();

        await using KvClient fresh = await lab.Cluster.ConnectAsync();
        string[] bounds = [.. (await fresh.RegionsAsync(Token)).Skip(1)
            .Select(static one => Encoding.UTF8.GetString(one.StartKey.Span))];
        Assert.Equal(7, bounds.Length);
        Assert.All(bounds, bound =>
        {
            int next = Array.FindIndex(keys, key => string.CompareOrdinal(key, bound) >= 0);
            Assert.Equal(keys[next][..(keys[next].AsSpan().CommonPrefixLength(keys[next - 1]) + 1)], bound);
            Assert.DoesNotContain(bound, keys);
        });
    }

    [Fact]
    public async Task Files_UnderAnOpenUmask_AreClosedToOtherAccounts()
    {
        using var folder = new TemporaryFolder();
        LocalStoreAddresses at = KvServerRun.FreeAddresses();
        TestScope.Current.OnFailure("kvserver", () => TestScope.Tail(folder["log"]));
        using Process store = TestScope.Start(InShell(
            folder, "mkdir -m 755 data; exec >log 2>&1", Programs.KvServer, KvServerRun.Arguments(folder["data"], at)));
        try
        {
            await KvctlAsync("", "put", "key", "value");
            await KvctlAsync("", "export", "new");
            await KvctlAsync("echo old >old; chmod 644 old", "export", "old", "--overwrite");
            await KvctlAsync("echo old >own; chmod 600 own", "export", "own", "--overwrite");
            await KvctlAsync("", "watch", "--once", "--cursor-file", "cursor");
        }
        finally
        {
            store.Kill();
            await store.WaitForExitAsync(CancellationToken.None);
        }

        string[] data = Directory.GetFileSystemEntries(folder["data"], "*", SearchOption.AllDirectories);
        Assert.NotEmpty(data);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(folder["own"]));
        Assert.DoesNotContain(
            [.. data, folder["new"], folder["old"], folder["cursor"]],
            static (string path) => (File.GetUnixFileMode(path) & Others) != UnixFileMode.None);

        async Task KvctlAsync(string before, params string[] words)
        {
            (int exitCode, string said) = await OwnProcess.RunAsync(
                InShell(folder, before, Programs.KvCtl, [.. words, "--seeds", at.Client, "--timeout", "2m"]));
            Assert.True(exitCode == 0, said);
        }
    }

    /// <summary>It has a null device of its own, since a fault would close the machine's to all accounts.</summary>
    [Fact]
    [Sweep]
    public async Task Export_OverTheNullDevice_LeavesItsMode()
    {
        await using BackupLab lab = await BackupLab.StartAsync(regions: 1);
        (int exitCode, string errors) =
            await ShortProgram.RunAsync("sh", "-c", "mknod -m 666 \"$0\" c 1 3 && echo >\"$0\"", lab["null"]);
        OptionalTool.Require(exitCode == 0, $"no device can be created: {errors}");
        UnixFileMode before = File.GetUnixFileMode(lab["null"]);
        await lab.PutAsync("key=value");

        (await lab.RunAsync("export", lab["null"], "--overwrite")).Succeeded();

        Assert.Equal(before, File.GetUnixFileMode(lab["null"]));
    }

    private static ProcessStartInfo InShell(TemporaryFolder folder, string before, string program, string[] words) =>
        new("sh", ["-ec", $"umask 022\n{before}\nexec \"$0\" \"$@\"", program, .. words])
        {
            WorkingDirectory = folder.Path,
        };
}
