using System.Globalization;
using System.Net.Sockets;

namespace Kv.Cluster.Tests;

/// <summary>What a store asks of the kernel, as the kernel shows it.</summary>
[Long]
public sealed class ProcessSettingsTests
{
    private const int Normal = 0;
    private const int Batch = 3;

    [Theory]
    [InlineData(Batch)]
    [InlineData(Normal, "--set", "cpu.scheduling=normal")]
    public async Task Loops_RunInTheClassThatWasSet(int expected, params string[] arguments)
    {
        Assert.SkipUnless(ClassOf("/proc/thread-self") == Normal, "the tests run in a class that stores leave alone");
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1, arguments);

        string raft = Directory.GetDirectories($"/proc/{cluster.Stores[0].ProcessId}/task").First(IsRaftLoop);

        Assert.Equal(expected, ClassOf(raft));
    }

    [Fact]
    public async Task Store_HasItsName_AndDiagnosticToolsCanAttach()
    {
        OptionalTool.Require(Environment.IsPrivilegedProcess, "a mount namespace needs root");
        using var folder = new TemporaryFolder();
        await using KvServerRun store = KvServerRun.StartUnder(
            "unset DOTNET_EnableDiagnostics && export TMPDIR=\"$KV_TEST_FOLDER\"",
            folder[""],
            KvServerRun.Arguments(folder["data"], KvServerRun.FreeAddresses()));
        await store.SaysAsync("serving");

        Assert.Equal("kvserver\n", File.ReadAllText($"/proc/{store.ProcessId}/comm"));
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(
            new UnixDomainSocketEndPoint(Directory.GetFiles(folder[""], "dotnet-diagnostic-*").Single()),
            TestContext.Current.CancellationToken);
    }

    private static bool IsRaftLoop(string thread)
    {
        try
        {
            return File.ReadAllText(Path.Combine(thread, "comm")) == "kv-raft\n";
        }
        catch (IOException)
        {
            // Another thread, which has just ended.
            return false;
        }
    }

    /// <summary>Field 41 of stat; the name in parentheses, field 2, may hold blanks.</summary>
    private static int ClassOf(string thread)
    {
        string stat = File.ReadAllText(Path.Combine(thread, "stat"));
        return int.Parse(stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[38], CultureInfo.InvariantCulture);
    }
}
