using Kv.Cluster.Tests.Monitoring;
using Kv.Os;

namespace Kv.Cluster.Tests.Deployment;

/// <summary>What a store and kvctl tell their operator.</summary>
[Long]
public sealed class ServiceTests : IAsyncLifetime
{
    private const int SignalHangUp = 1;

    private readonly TemporaryFolder _folder = new();
    private TestCluster _cluster = null!;

    private string Log => File.ReadAllText(_cluster.Stores[0].LogPath);

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(1, 1, "--set", $"access.auditFile={_folder["logs/audit"]}");

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task AuditLog_IsAFaultWhileItCannotBeWritten_AndFollowsARotation()
    {
        await RunAsync("user add ann");
        await Wait.UntilAsync(async () => await RunAsync("cluster check") is { ExitCode: 7 } check
            && check.Output.Contains("cannot write its audit log") ? null : "no fault");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Assert.Contains(
            "\nkv_audit_failing 1", await http.GetStringAsync($"http://{_cluster.Stores[0].Addresses.Http}/metrics"));

        Directory.CreateDirectory(_folder["logs"]);
        await Wait.UntilAsync(async () => (await RunAsync("cluster check")).ExitCode == 0 ? null : "a fault");
        File.Move(_folder["logs/audit"], _folder["logs/old"]);
        UnixSignal.Send(_cluster.Stores[0].ProcessId, SignalHangUp);

        (await RunAsync("user add bob")).Succeeded();
        await Wait.UntilAsync(() => File.Exists(_folder["logs/audit"]));
    }

    [Fact]
    public async Task RangeDelete_IsLoggedWithItsCaller_AndEventsKeepCausesButNoKeys()
    {
        (await RunAsync("delete-range --prefix orders/ --yes")).Succeeded();

        await Wait.UntilAsync(() => Log.Contains("asks to delete"));
        Assert.Matches(@"127.0.0.1:\d+ asks to delete the range \['orders/', 'orders0'\)", Log);
        await using var admin = new Client.Admin.KvAdmin(_cluster.Seeds, TimeSpan.FromMinutes(1));
        string events = string.Join('\n', (await admin.DiagnoseAsync(new())).Events.Select(one => one.Text));
        Assert.Contains("asks to delete the range …", events);
        Assert.Contains("access.auditFile has no effect: the cluster has no users", events);
    }

    [Theory]
    [InlineData("0x00", "0x01")]
    [InlineData("0x612709", "0x6227")]
    [InlineData("0x6236343a", "0x746578743a")]
    public async Task RangeDelete_IsLoggedWithBoundsThatKvctlReads(string start, string end)
    {
        (await RunAsync($"delete-range --start {start} --end {end} --yes")).Succeeded();

        await Wait.UntilAsync(() => Log.Contains("asks to delete"));
        Assert.Contains($"asks to delete the range ['{start}', '{end}')", Log);
    }

    [Fact]
    public Task RangeDelete_IsLoggedWithTheLongestBoundsWhole() =>
        RangeDelete_IsLoggedWithBoundsThatKvctlReads(new string('a', 8192), "0x" + new string('f', 2 * 8193));

    [Fact]
    public async Task OptionsWithoutEffect_GetWarnings()
    {
        (await RunAsync("user add ann --certificate ann --ttl 1d")).FailedWith(2, "--ttl is for a token");
        (await RunAsync("user add ann --certificate ann")).Succeeded();
        foreach ((string command, string warning) in ((string, string)[])
        [
            ("user grant ann", "nothing was granted"),
            ("user limit ann", "no limit was changed"),
            ("user limit ann --watches 1", "until the access mode is on"),
            ("role grant r view --all", "--all has no effect"),
            ("role audit r on", "no request is logged"),
            ("access explain ann view k", "the keys have no effect"),
            ("access explain ann get k --prefix p", "the range has no effect"),
        ])
        {
            KvctlResult result = await RunAsync(command);
            Assert.Contains(warning, result.Error);
            Assert.Equal(0, result.ExitCode);
        }
    }

    [Fact]
    public async Task RevokedStoreToken_IsReportedAsThat()
    {
        File.WriteAllText(_folder["token"], (await RunAsync("user add ann --role admin -o plain")).Output);
        (await RunAsync($"access mode on --token-file {_folder["token"]}")).Succeeded();
        File.Copy(Path.Combine(_cluster.Stores[0].DataFolder, "store.token"), _folder["store.token"]);
        (await RunAsync($"access rotate --token-file {_folder["token"]}")).Succeeded();

        KvctlResult result = await RunAsync($"access recover eve --data {_folder.Path} --timeout 3s");

        Assert.Contains("the store token was revoked", result.Error);
        Assert.DoesNotContain("leader", result.Error);
    }

    /// <summary>The directory is in use, so the second store ends with a fatal error.</summary>
    [Fact]
    public async Task Lines_HaveTheirPriority_OnlyInTheJournal()
    {
        const string Script = """
            import os, socket, subprocess, sys
            for other in 0, 1:
                journal, stream = socket.socketpair()
                os.environ["JOURNAL_STREAM"] = f"8:{os.fstat(stream.fileno()).st_ino + other}"
                subprocess.run(sys.argv[1:], stderr=stream)
                print(journal.recv(9999).splitlines()[-1].startswith(b"<2>"))
            """;

        string said = await Tools.RunAsync(
            "python3", "-c", Script, Programs.KvServer, "--data", _cluster.Stores[0].DataFolder);

        Assert.Equal("True\nFalse\n", said);
    }

    private Task<KvctlResult> RunAsync(string command) => Kvctl.RunAsync(_cluster.Seeds, command.Split(' '));
}
