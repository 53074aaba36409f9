using Kv.Client;
using Kv.Cluster.Tests.Monitoring;
using Kv.Ctl.Playground;
using Kv.Embedded;
using Kv.Os;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Cluster.Tests.Embedded;

/// <summary>What a store does to the project that it runs in.</summary>
public sealed class GuestTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private static string Home => Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("~/kv", "HOME/kv")]
    [InlineData("~", "HOME")]
    [InlineData("$HOME/kv", "HOME/kv")]
    [InlineData("${HOME}/kv", "HOME/kv")]
    [InlineData(@"%USERPROFILE%\kv", "HOME/kv")]
    [InlineData("\"~/my kv\"", "HOME/my kv")]
    [InlineData(@"App_Data\kv", "App_Data/kv")]
    [InlineData(@"/srv/$a/%b%/~/c\d", @"/srv/$a/%b%/~/c\d")]
    public void Path_IsReadAsPeopleTypeIt(string typed, string meant) =>
        Assert.Equal(meant, TypedPath.Expand(typed, _folder.Path).Replace(Home, "HOME"));

    [Fact]
    public void DirectoryThatAnEarlierReleaseCreated_StaysInUse()
    {
        Directory.CreateDirectory(_folder["~/kv"]);

        Assert.Equal("~/kv", TypedPath.Expand("~/kv", _folder.Path));
    }

    [Theory]
    [InlineData(@"C:\kv", "KvStore:Data must be a path of this system")]
    [InlineData("$KV_TEST_NOT_SET/kv", "without the variable KV_TEST_NOT_SET, which is not set")]
    [InlineData("~ann/kv", "starts with ~/")]
    [InlineData("wwwroot/kv", "use a directory outside wwwroot")]
    [InlineData(".", "name an empty one with KvStore:Data")]
    [InlineData("", "set KvStore:Data to a directory that this user may write")]
    public async Task UnusableDirectory_IsRejected_WithAdviceForAnApplication(string data, string advice)
    {
        await File.WriteAllTextAsync(_folder[".kvstore"], "");
        await using var application = new Application(_folder.Path, "Development", $"KvStore:Data={data}");

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(application.StartAsync);

        Assert.Contains(advice, error.Message);
        Assert.Equal([_folder[".kvstore"]], Directory.GetFileSystemEntries(_folder.Path));
    }

    [Fact]
    public async Task FailedStart_ReachesACallerBeforeTheHostStarts()
    {
        await using var application = new Application(_folder.Path, "Development", "KvStore:Memory:BytesMax=much");

        InvalidOperationException error =
            await Assert.ThrowsAsync<InvalidOperationException>(async () => await application.Client.AddAsync("a"));

        Assert.Contains("KvStore:Memory:BytesMax cannot be much", error.Message);
        await Assert.ThrowsAsync<InvalidOperationException>(
            async () => await application.Client.WatchAsync(KvRange.All).FirstAsync());
    }

    [Fact]
    [Sweep]
    public async Task TemporaryStore_KeepsTheLimits_AndNeedsNoFileOfTheDeployment()
    {
        await using var application = new Application(
            _folder.Path, "Production",
            "KvStore:Temporary=true KvStore:Data=kv KvStore:Self=a KvStore:Members=a,b,c "
                + "KvStore:Tls:Certificate=absent KvStore:Limits:ValueBytesMax=10 "
                + "Kv:TokenFile=absent Kv:Tls:CaFile=absent");

        await application.StartAsync();

        Assert.Equal(1, await application.Client.AddAsync("a"));
        await Assert.ThrowsAsync<KvInvalidRequestException>(async () =>
            await application.Client.PutAsync("b", "eleven bytes"));
        Assert.Contains("Warning Kv.Embedded: KvStore:Temporary is true, so its store is in memory", application.Log);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
    }

    [Fact]
    public void PortsThatAreClaimed_AreNotChosenAgain()
    {
        List<PortClaim> claims = [.. Enumerable.Range(0, 300).Select(_ => PortClaim.Take())];
        claims.ForEach(claim => claim.Dispose());

        Assert.DoesNotContain(claims, one =>
            claims.Any(other => other != one && Math.Abs(other.Address.Port - one.Address.Port) < 3));
    }

    [Fact]
    public void EmbeddedStoresAndPlaygrounds_ThatDoNotListenYet_ShareNoPort()
    {
        int[] earlier = FreePorts.Choose(300);
        List<PortClaim> claims = [.. Enumerable.Range(0, 300).Select(_ => PortClaim.Take())];
        int[] later = FreePorts.Choose(300);
        claims.ForEach(claim => claim.Dispose());

        IEnumerable<int> embedded = claims.SelectMany(claim => Enumerable.Range(claim.Address.Port, 3));
        Assert.Empty(embedded.Intersect([.. earlier, .. later]));
    }

    [Fact]
    [Long]
    public async Task Store_StaysOutOfGit_AndSmall_ThroughManyRuns()
    {
        string data = Directory.CreateDirectory(_folder["it's $a; 100% ü/data"]).FullName;
        await File.WriteAllTextAsync($"{data}/.gitkeep", "");
        await Tools.RunAsync("git", "init", "-q", _folder.Path);

        for (int run = 1; run <= 25; run++)
        {
            Watchdog.Current.ReachCount("runs", run, 25);
            await using KvEmbeddedStore store =
                await KvEmbeddedStore.OpenAsync(data, Application.Linux, NullLoggerFactory.Instance, default);
            Assert.Equal(run, await store.Client.AddAsync("runs"));
        }

        string status = await Tools.RunAsync("git", "-C", _folder.Path, "status", "--porcelain", "-uall");
        Assert.EndsWith("data/.gitkeep\"", Assert.Single(status.Trim().Split('\n')));
        int kibibytes = int.Parse((await Tools.RunAsync("du", "-sk", data)).Split('\t')[0]);
        TestContext.Current.TestOutputHelper!.WriteLine($"{kibibytes} KiB");
        Assert.InRange(kibibytes, 1, 20 * 1024);
    }
}
