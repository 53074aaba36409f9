using Kv.Protocol.V1;
using Kv.Rpc;

namespace Kv.Server.Tests;

/// <summary>Settings that would lead to a second cluster, or to two stores at one address.</summary>
public sealed class OneClusterTests : IDisposable
{
    private static readonly GrpcMethod<UnsafeSurveyRequest, UnsafeSurveyResponse> Survey =
        new(AdminReflection.Descriptor.Services[0], "UnsafeSurvey");

    private readonly TestFolder _folder = new();
    private readonly string[][] _stores = [.. TestPorts.Addresses(9).Chunk(3)];

    public OneClusterTests() => RunningServer.SkipWithoutRocksDb();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("cluster.founding")]
    [InlineData("cluster.founders")]
    [Sweep(QuickRows = 1)]
    public async Task SecondStore_WhileTheFirstWouldBootstrapAlone_IsRejectedUntilThatWaits(string setting)
    {
        string alone = $"--set={setting}={(setting == "cluster.founders" ? PeerOf(0) : "auto")}";
        await using (RunningServer first = Start(0, alone))
        {
            await first.PutAsync("a", "1");
            await using RunningServer rejected = Start(1, "--join", PeerOf(0));
            await ExitsAsync(rejected, setting, "restart that store with cluster.founding=wait");
            Assert.Single((await first.StatusAsync()).Stores);
        }

        await using (RunningServer first = Start(0, alone, "--wait-init"))
        {
            await using RunningServer second = Start(1, "--join", PeerOf(0));
            await second.UntilAsync(async () => (await second.HttpAsync("/readyz")).Code == 200 ? null : "not ready");
            Assert.Equal("1", await first.GetAsync("a"));
            Assert.Equal("", (await first.Channel.CallUnaryAsync(Survey, new())).BootstrapsAloneBy);
        }

        await using (RunningServer empty = Start(0, alone, "--wait-init", "--data", _folder["unmounted"]))
        {
            await SaysAsync(empty, "waiting for init");
        }

        // The setting blocks no restart, and the store reports it.
        await using RunningServer again = Start(0, alone);
        await SaysAsync(again, ": serving");
        Assert.Contains(setting, (await again.Channel.CallUnaryAsync(Survey, new())).BootstrapsAloneBy);
    }

    [Theory]
    [InlineData("cluster.join", 1, "start with an empty directory")]
    [InlineData("cluster.founders", 1, "start with an empty directory")]
    [InlineData("cluster.join", 0, "wrong port")]
    [Sweep(QuickRows = 1)]
    public async Task Join_OfAStoreThatIsAClusterOfItsOwn_IsAnError_AndChangesNothing(
        string setting, int port, string words)
    {
        await using RunningServer other = Start(0);
        await using (RunningServer alone = Start(1))
        {
            await alone.PutAsync("a", "1");
        }

        await other.PutAsync("a", "other");
        string own = setting == "cluster.founders" ? $",{PeerOf(1)},{PeerOf(2)}" : "";
        await using (RunningServer joining = Start(1, $"--set={setting}={_stores[0][port]}{own}"))
        {
            await ExitsAsync(joining, setting, $"names {_stores[0][port]}", words);
        }

        await using RunningServer unanswered = Start(1, "--join", PeerOf(2));
        Assert.Equal("1", await unanswered.GetAsync("a"));
        await SaysAsync(unanswered, $"cannot tell whether {PeerOf(2)} belongs to another");
    }

    [Fact]
    [Sweep]
    public async Task Join_OfACopyOfTheOnlyStore_IsAnError()
    {
        await using (RunningServer stopped = Start(0))
        {
            await stopped.PutAsync("a", "1");
        }

        foreach (string file in Directory.GetFiles(_folder["store0"], "*", SearchOption.AllDirectories))
        {
            string copied = file.Replace(_folder["store0"], _folder["store1"], StringComparison.Ordinal);
            Directory.CreateDirectory(Path.GetDirectoryName(copied)!);
            File.Copy(file, copied);
        }

        await using RunningServer original = Start(0);
        await original.PutAsync("a", "2");
        await using RunningServer copy = Start(1, "--join", PeerOf(0));

        await ExitsAsync(copy, "directories is a copy");
    }

    [Fact]
    public async Task ClientAddress_OfARunningStore_IsRejectedAtAJoinAndAtARestart()
    {
        string copied = $"--set=advertise.client={_stores[0][0]}";
        await using RunningServer first = await BootstrapAsync();
        await using (RunningServer joining = Start(1, "--join", PeerOf(0), copied))
        {
            await ExitsAsync(joining, $"store 1 is running, and advertises {_stores[0][0]} too", "advertise.client");
        }

        await using (RunningServer second = Start(1, "--join", PeerOf(0)))
        {
            await SaysAsync(second, ": serving");
        }

        await using (RunningServer restarted = Start(1, "--join", PeerOf(0), copied))
        {
            await ExitsAsync(restarted, $"store 1 is running, and advertises {_stores[0][0]} too");
        }

        await using RunningServer corrected = Start(1, "--join", PeerOf(0));
        await corrected.UntilAsync(async () => (await corrected.HttpAsync("/readyz")).Code == 200 ? null : "not ready");
    }

    [Fact]
    [Sweep]
    public async Task PeerAddress_OfARunningStore_IsRejectedAtARestart()
    {
        await using RunningServer first = await BootstrapAsync();
        await using (RunningServer second = Start(1, "--join", PeerOf(0)))
        {
            await second.UntilAsync(async () => (await second.HttpAsync("/readyz")).Code == 200 ? null : "not ready");
        }

        await using RunningServer restarted = Start(1, "--join", PeerOf(0), $"--set=advertise.peer={PeerOf(0)}");

        await ExitsAsync(restarted, "give this store an address of its own (advertise.peer)");
    }

    private async Task<RunningServer> BootstrapAsync()
    {
        RunningServer first = Start(0, "--wait-init");
        await SaysAsync(first, "waiting for init");
        await first.Channel.CallUnaryAsync(RunningServer.Init, new InitRequest { Founders = { PeerOf(0) } });
        await first.PutAsync("a", "1");
        return first;
    }

    private static async Task ExitsAsync(RunningServer store, params string[] words)
    {
        StartException end = await Assert.ThrowsAsync<StartException>(store.EndAsync);
        Assert.Equal(ExitCode.Refused, end.ExitCode);
        Assert.All(words, word => Assert.Contains(word, end.Message, StringComparison.Ordinal));
    }

    private static Task SaysAsync(RunningServer store, string words) =>
        store.UntilAsync(() => Task.FromResult(store.Said.Contains(words, StringComparison.Ordinal) ? null : words));

    private string PeerOf(int store) => _stores[store][1];

    /// <summary>With a switch, a store that fails releases its directory and its ports.</summary>
    private RunningServer Start(int store, params string[] more) =>
        new(RunningServer.ReadOptions(_folder[$"store{store}"], _stores[store], more) with { Switch = new() });
}
