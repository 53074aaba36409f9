using Kv.Cluster.Tests.Monitoring;
using YamlDotNet.Core;
using YamlDotNet.Serialization;
using YamlDotNet.Serialization.NamingConventions;
using static Kv.Cluster.Tests.Deployment.ContainerImage;

namespace Kv.Cluster.Tests.Deployment;

/// <summary>Runs what the compose file says, without a container engine.</summary>
[Long]
public sealed class ContainerTests
{
    [Fact]
    public async Task Compose_FormsACluster()
    {
        Dictionary<string, ComposeService> services = new DeserializerBuilder().IgnoreUnmatchedProperties()
            .WithNamingConvention(LowerCaseNamingConvention.Instance).Build()
            .Deserialize<Compose>(new MergingParser(new Parser(new StringReader(Read("container/compose.yaml")))))
            .Services;
        await using Lab lab = await StartAsync(["store1", "store2", "store3"]);
        for (int at = 1; at <= 3; at++)
        {
            ComposeService store = services[$"store{at}"];
            await lab.RunAsync(Run(at, store.Environment, [EntryPoint, .. store.Command]) + " &");
        }

        await lab.RunAsync("eventually curl -fs http://10.0.0.1:7402/readyz");
        await lab.RunAsync(Run(1, [], ["kvctl", "put", "greeting", "hello"]));
        Assert.Contains("hello", await lab.RunAsync(Run(2, [], ["kvctl", "get", "greeting"])));
        Assert.Contains("owner 7400", await lab.RunAsync("stat -c 'owner %u' /run/10.0.0.1.volume/data"));
        await Tools.RunAsync("promtool", "check", "config", "config/container/prometheus.yml");
    }

    private sealed class Compose
    {
        public Dictionary<string, ComposeService> Services { get; set; } = [];
    }

    private sealed class ComposeService
    {
        public string[] Command { get; set; } = [];

        public Dictionary<string, string> Environment { get; set; } = [];
    }
}
