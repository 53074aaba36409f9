using System.Text;
using System.Text.RegularExpressions;
using Kv.Client;
using Kv.Client.Testing;
using Kv.Orleans.Clustering;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Kv.Orleans.Tests;

public sealed class ConfigurationTests
{
    private static string Page => File.ReadAllText($"{Providers.RepositoryRoot}/docs/guide/orleans.md");

    [Theory]
    [InlineData(null, 3)]
    [InlineData(90, 90)]
    public async Task StoppingSilo_TriesBrieflyToRecordItsExit_UnlessTheApplicationSetsATime(int? set, int seconds)
    {
        var options = new ClusterMembershipOptions();
        if (set is { } own)
        {
            options.MaxJoinAttemptTime = TimeSpan.FromSeconds(own);
        }

        var lifecycle = new SiloLifecycleSubject(NullLogger<SiloLifecycleSubject>.Instance);
        new ExitPatience(Options.Create(options)).Participate(lifecycle);

        await lifecycle.OnStart(TestContext.Current.CancellationToken);
        await lifecycle.OnStop(TestContext.Current.CancellationToken);

        Assert.Equal(TimeSpan.FromSeconds(seconds), options.MaxJoinAttemptTime);
    }

    [Fact]
    public async Task SectionOfTheManual_ChoosesTheProviders_AndTheirClusters()
    {
        await using var own = new KvFake();
        await using KvTestCluster archive = await KvTestCluster.StartAsync(1);
        string json =
            Regex.Match(Page, "(?s)```json\n(.*?)```").Groups[1].Value.Replace("archive1:7400", archive.Seeds);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json)));
        builder.Services.AddSingleton<IKvClient>(own.Client);
        builder.UseOrleans();
        using IHost host = builder.Build();
        var ann = GrainId.Create("cart", "ann");

        await host.Services.GetRequiredService<IMembershipTable>(
            ).InsertRowAsync(Providers.Silo(1), new TableVersion(1, "0"));
        await host.Services.GetRequiredService<IReminderTable>().UpsertRow(new() { GrainId = ann, ReminderName = "r" });
        foreach (string name in new[] { "Default", "Archive" })
        {
            await host.Services.GetRequiredKeyedService<IGrainStorage>(name)
                .WriteStateAsync("s", ann, new GrainState<Cart>(new Cart()));
        }

        Assert.Equal(
            ["members", "reminders", "state"],
            await own.Client.ScanPrefixAsync("orleans/shop/").Select(row => row.KeyText.Split('/')[2]).ToListAsync());
        Assert.Equal(
            "old/shop/state/Archive/cart/ann/s", (await archive.Client.ScanPrefixAsync("").SingleAsync()).KeyText);
    }

    [Fact]
    public void CodeOfTheManual_IsThatOfTheSample()
    {
        string sample =
            File.ReadAllText($"{Providers.RepositoryRoot}/samples/Kv.Clicker/Program.cs").Replace("static ", "");
        string readme = File.ReadAllText($"{Providers.RepositoryRoot}/src/Kv.Orleans/README.md");

        MatchCollection blocks = Regex.Matches(Page + readme, "(?s)```csharp\n(.*?)\n```");

        Assert.Equal(2, blocks.Count);
        Assert.All(blocks.SelectMany(block =>
            block.Groups[1].Value.Split('\n')), line => Assert.Contains(line, sample));
    }

    [Theory]
    [InlineData("Seeds=a:1", "Orleans:Clustering:Seeds: no such setting; there are ProviderType, Prefix")]
    [InlineData("ServiceKey=a ConnectionString=a:1", "Orleans:Clustering names more than one cluster")]
    [InlineData("ServiceKey=Orders", "call services.AddKeyedKvClient(\"Orders\")")]
    [InlineData("Prefix=a/", "call builder.AddKvStore() for an embedded cluster, or services.AddKvClient()")]
    public void WrongSetting_IsNamed(string settings, string cause)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(
            [.. $"ProviderType=KvStore {settings}".Split(' ').Select(one => $"Orleans:Clustering:{one}")]);

        OrleansConfigurationException error = Assert.Throws<OrleansConfigurationException>(() =>
        {
            builder.UseOrleans();
            using IHost host = builder.Build();
            host.Services.GetRequiredService<IMembershipTable>();
        });

        Assert.Contains(cause, error.Message);
    }
}
