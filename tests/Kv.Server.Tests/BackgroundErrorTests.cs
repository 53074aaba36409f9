using System.Collections.Concurrent;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

/// <summary>An error in a loop or background task is reported, or stops the store with its cause.</summary>
public sealed class BackgroundErrorTests
{
    private static readonly string[] Loops =
    [
        "access", "apply", "bootstrap", "content", "durable", "expiry", "flush", "founding", "join", "keys", "log",
        "placement", "raft", "read1", "seeds", "snapshot", "survey", "transactions", "views", "watch",
    ];

    private static readonly string[] Tasks =
    [
        "collect_blobs", "find_deleted_keys", "keep_reserve", "measure_backlog", "measure_free_space",
        "partition_indexes", "reclaim_space", "sample_history", "shape_levels", "write_audit_log",
    ];

    public static TheoryData<string> LoopNames => [.. Loops];

    [Theory]
    [MemberData(nameof(LoopNames))]
    [Sweep(QuickRows = 2)]
    public async Task Loop_ThatThrows_StopsTheStoreWithTheCause(string loop)
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        string[] join = loop == "join" ? ["--join", TestPorts.Addresses(1)[0]] : [];
        ServerOptions options = OptionsOf(folder, join) with
        {
            LogSegmentBytes = 1 << 20,
            BeforeTurn = name => FailIf(name == loop, name),
        };
        await using var store = EmbeddedStore.Start(options, NullLoggerFactory.Instance);

        StartException end = await Assert.ThrowsAsync<StartException>(() => store.Ended);

        Assert.Equal(ExitCode.Defect, end.ExitCode);
        Assert.EndsWith($"{loop} failed: injected into {loop}", end.Message);
    }

    /// <summary>Only a store that owns its process has these loops.</summary>
    [Theory]
    [InlineData("heap")]
    [InlineData("pool")]
    public async Task LoopOfTheProcess_ThatThrows_StopsTheStoreWithTheCause(string loop)
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        await using var server = new RunningServer(OptionsOf(folder, "--wait-init") with
        {
            BeforeTurn = name => FailIf(name == loop, name),
        });

        Assert.Equal(ExitCode.Defect, await server.EndAsync());
        Assert.Contains($"stopped: loop {loop} failed: injected into {loop}", server.Said);
    }

    [Fact]
    public async Task Tasks_ThatThrow_AreReported_AndTheStoreServes()
    {
        RunningServer.SkipWithoutRocksDb();
        using var folder = new TestFolder();
        var turns = new ConcurrentDictionary<string, int>();
        await using var server = new RunningServer(OptionsOf(folder) with
        {
            BeforeTurn = name =>
            {
                turns.AddOrUpdate(name, 1, (_, count) => count + 1);
                FailIf(Tasks.Contains(name), name);
            },
        });
        await server.PutAsync("a", "1");
        await using var admin = new KvAdmin([server.Options.ClientAddress], TimeSpan.FromMinutes(1));
        Protocol.V1.AccessPolicy policy = (await admin.GetPolicyAsync(new())).Policy;
        policy.Mode = Protocol.V1.AccessMode.Audit;
        await admin.SetPolicyAsync(new() { Policy = policy });
        await using KvClient client = await KvClient.ConnectAsync(server.Options.ClientAddress);

        // Only a large range gets a tombstone, whose space is then reclaimed.
        await client.PutAsync("b1", new string('x', 300_000));
        await client.PutAsync("b2", "x");
        await client.DeleteRangeAsync("b", "c");

        await server.UntilAsync(() => Task.FromResult(Tasks.FirstOrDefault(
            task => !server.Said.Contains($"the background task {task} has failed, and runs again: injected"))));

        Assert.Equal("1", await server.GetAsync("a"));
        Assert.True(turns["shape_levels"] > 1);
        Assert.Matches(@"\nkv_background_errors_total [1-9]", (await server.HttpAsync("/metrics")).Body);

        // A new loop or task needs a row. Further loops of one kind have a number. The reserve is a task's loop.
        IEnumerable<string> seen = turns.Keys.Select(name => name.TrimEnd("0123456789".ToCharArray()));
        Assert.Equal([], seen.Except([.. Loops, .. Tasks, "heap", "pool", "pages", "read", "reserve"]));
    }

    private static ServerOptions OptionsOf(TestFolder folder, params string[] more) =>
        RunningServer.ReadOptions(folder.Path, TestPorts.Addresses(3), more) with { ListenFirstMs = 0 };

    private static void FailIf(bool fails, string name)
    {
        if (fails)
        {
            throw new NotSupportedException($"injected into {name}");
        }
    }
}
