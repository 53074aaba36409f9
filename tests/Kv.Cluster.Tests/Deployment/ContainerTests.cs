using System.Text.RegularExpressions;
using k8s;
using k8s.Models;
using Kv.Cluster.Tests.Monitoring;
using Kv.Cluster.Tests.Packages;
using YamlDotNet.Core;
using YamlDotNet.Serialization;
using YamlDotNet.Serialization.NamingConventions;

namespace Kv.Cluster.Tests.Deployment;

/// <summary>Runs what the container file, the compose file and the manifests say, without a container engine.</summary>
[Long]
public sealed class ContainerTests
{
    private static readonly ILookup<string, string> Image = Read("container/Containerfile").Split('\n')
        .Select(line => line.Split(' ', 2)).ToLookup(words => words[0], words => words[^1]);

    [Fact]
    public async Task Compose_FormsACluster()
    {
        Dictionary<string, ComposeService> services = new DeserializerBuilder().IgnoreUnmatchedProperties()
            .WithNamingConvention(LowerCaseNamingConvention.Instance).Build()
            .Deserialize<Compose>(new MergingParser(new Parser(new StringReader(Read("container/compose.yaml")))))
            .Services;
        await using Lab lab = await StartAsync(["store1", "store2", "store3"]);
        string[] entry = [Image["ENTRYPOINT"].Single().Trim('[', '"', ']')];
        string Line(int at, ComposeService one) =>
            Run(at, one.Environment, [.. one.Entrypoint ?? entry, .. one.Command]);

        await lab.RunAsync(string.Concat(Enumerable.Range(1, 3).Select(n => Line(n, services[$"store{n}"]) + " &\n")));
        await lab.RunAsync("eventually " + Line(5, services["bootstrap"]));

        await lab.RunAsync(Run(1, [], ["kvctl", "put", "greeting", "hello"]));
        Assert.Contains("hello", await lab.RunAsync(Run(2, [], ["kvctl", "get", "greeting"])));
        Assert.Contains("owner 7400", await lab.RunAsync("stat -c 'owner %u' /run/10.0.0.1.volume/data"));
        await Tools.RunAsync("promtool", "check", "config", "config/container/prometheus.yml");
    }

    [Fact]
    public async Task Kubernetes_FormsACluster_GrowsIt_AndReplacesALostVolume()
    {
        List<object> objects = KubernetesYaml.LoadAllFromString(Read("kubernetes/kvstore.yaml"), strict: true);
        V1StatefulSet set = objects.OfType<V1StatefulSet>().Single();
        V1Container store = set.Spec.Template.Spec.Containers.Single();
        V1Container job = objects.OfType<V1Job>().Single().Spec.Template.Spec.Containers.Single();
        Assert.Equal(set.Spec.Template.Metadata.Labels, objects.OfType<V1Service>().Single().Spec.Selector);
        await using Lab lab = await StartAsync(
            [.. Enumerable.Range(0, 4).Select(n => $"{set.Name()}-{n}.{set.Spec.ServiceName}.default.svc")]);
        await lab.RunAsync(FirstTenMinutesTests.Blocks("docs/containers.md", "bash").Single() + """
            cp certs/ca.crt /run/image/etc/kvstore/tls/
            for kind in crt key; do install certs/kvstore.default.svc.$kind /run/image/etc/kvstore/tls/tls.$kind; done
            """);
        string Probe(V1Probe probe, int pod) => "eventually curl -fsk "
            + $"{probe.HttpGet.Scheme}://10.0.0.{pod + 1}:{probe.HttpGet.Port.Value}{probe.HttpGet.Path}\n";
        Task StartPodAsync(int pod) =>
            lab.RunAsync($"{InPod(store, pod)} & pod{pod}=$!\n" + Probe(store.LivenessProbe, pod));

        for (int pod = 0; pod < 4; pod++)
        {
            await StartPodAsync(pod);
        }

        await lab.RunAsync($"eventually {InPod(job, 4)}");
        await lab.RunAsync(string.Concat(Enumerable.Range(0, 4).Select(pod => Probe(store.ReadinessProbe, pod))));
        await lab.RunAsync($"{InPod(job, 4)}; {InPod(store, 3, "kvctl", "put", "greeting", "hello")}");
        Assert.Contains("zone=zone-1", await lab.RunAsync(InPod(store, 0, "kvctl", "store", "show", "2")));

        await lab.RunAsync("kill $pod1; wait $pod1; rm -r /run/10.0.0.2.volume/data");
        store.Env.Add(new V1EnvVar { Name = "KV_CLUSTER_JOIN", Value = "$(FOUNDERS)" });
        await StartPodAsync(1);
        await lab.RunAsync(Probe(store.ReadinessProbe, 1));
        Assert.Contains("hello", await lab.RunAsync(InPod(store, 1, "kvctl", "get", "greeting")));
    }

    private static string Read(string name) => File.ReadAllText($"{Programs.RepositoryRoot}/config/{name}");

    private static async Task<Lab> StartAsync(string[] hosts)
    {
        string[] copy = Image["COPY"].Single().Split(' ');
        string files = string.Join(' ', copy[..^1].Select(file => $"artifacts/native/{file}"));
        string volume = Image["VOLUME"].Single();
        Lab lab = await Lab.StartAsync();
        await lab.RunAsync($"""
            PATH=$PWD/artifacts/native:$PATH
            make_base_image {files}
            install -D -t /run/image{copy[^1]} {files}
            {Image["RUN"].Single(line => line.EndsWith(volume, StringComparison.Ordinal)).Replace(" /", " /run/image/")}
            echo '{string.Join('\n', hosts.Select((host, i) => $"10.0.0.{i + 1} {host}"))}' >/run/image/etc/hosts
            echo 'hosts: files' >/run/image/etc/nsswitch.conf
            for n in 1 2 3 4 5; do add_container 10.0.0.$n {volume}; done
            """);
        return lab;
    }

    private static string Run(int at, Dictionary<string, string> variables, IEnumerable<string> command)
    {
        string[] words =
        [
            "nsenter", $"--net=/run/netns/10.0.0.{at}", "env", "-i", .. Image["ENV"],
            .. variables.Select(one => $"{one.Key}={one.Value}"),
            "/usr/sbin/chroot", $"--userspec={Image["USER"].Single()}", $"/run/10.0.0.{at}", .. command,
        ];
        return string.Join(' ', words.Select(word => $"'{word}'"));
    }

    /// <summary>Pod 3 has no zone, as before Kubernetes 1.35.</summary>
    private static string InPod(V1Container container, int pod, params string[] command)
    {
        var variables = new Dictionary<string, string> { ["KUBERNETES_SERVICE_HOST"] = "10.0.0.254" };
        var fields = new Dictionary<string, string>
        {
            ["metadata.name"] = $"kvstore-{pod}",
            ["metadata.namespace"] = "default",
            ["spec.nodeName"] = $"worker-{pod}.example",
            ["metadata.labels['topology.kubernetes.io/zone']"] = pod < 3 ? $"zone-{pod}" : "",
        };
        string Expand(string text) => Regex.Replace(text, @"\$\((\w+)\)", name => variables[name.Groups[1].Value]);
        foreach (V1EnvVar one in container.Env)
        {
            variables[one.Name] = one.Value is null ? fields[one.ValueFrom.FieldRef.FieldPath] : Expand(one.Value);
        }

        return Run(pod + 1, variables, command.Length > 0 ? command : container.Command.Select(Expand));
    }

    private sealed class Compose
    {
        public Dictionary<string, ComposeService> Services { get; set; } = [];
    }

    private sealed class ComposeService
    {
        public string[]? Entrypoint { get; set; }

        public string[] Command { get; set; } = [];

        public Dictionary<string, string> Environment { get; set; } = [];
    }
}
