// Owns the nodes of a lab's Kubernetes: it binds pods, runs their containers and probes, reports their status, and
// stops them when they are deleted. Pod N runs at 10.0.0.(N + 1). Every image is the one of this build.
using System.Text;
using System.Text.RegularExpressions;
using k8s;
using k8s.Models;

namespace Kv.Cluster.Tests.Deployment;

internal sealed class Kubelet(Lab lab)
{
    private readonly Dictionary<int, Container> _running = [];
    private readonly Dictionary<int, string> _claims = [];

    /// <summary>New pods wait, as for a volume.</summary>
    public bool IsPaused { get; set; }

    public int RunningCount => _running.Count;

    /// <summary>The command line of a container. Pod 3 has no zone, as before Kubernetes 1.35.</summary>
    public static string CommandOf(
        V1Container container,
        int pod,
        Dictionary<string, string>? variables = null,
        string? root = null,
        int? at = null,
        IList<V1ConfigMap>? maps = null)
    {
        variables ??= [];
        variables["KUBERNETES_SERVICE_HOST"] = "10.0.0.254";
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
            if (one.ValueFrom?.ConfigMapKeyRef is not { } key)
            {
                variables[one.Name] = one.ValueFrom is { } from ? fields[from.FieldRef.FieldPath] : Expand(one.Value);
            }
            else if (maps?.SingleOrDefault(map => map.Name() == key.Name) is { } found)
            {
                variables[one.Name] = found.Data[key.Key];
            }
            else
            {
                Assert.True(key.Optional);
            }
        }

        return ContainerImage.Run(
            at ?? (pod + 1), variables, container.Command.Concat(container.Args ?? []).Select(Expand), root);
    }

    /// <summary>The command line of a container that takes its variables from a secret.</summary>
    public async Task<string> CommandWithSecretsAsync(V1Container container, int at, string root)
    {
        V1Secret secret = await GetAsync<V1Secret>($"secret {container.EnvFrom.Single().SecretRef.Name}");
        return CommandOf(
            container, at, secret.Data.ToDictionary(one => one.Key, one => Encoding.UTF8.GetString(one.Value)), root);
    }

    public async Task<T> GetAsync<T>(string what) =>
        KubernetesJson.Deserialize<T>(await lab.RunAsync($"kubectl get {what} -o json | tr -d '\\n'"));

    /// <summary>Takes each pod one step further. True = all are ready.</summary>
    public async Task<bool> SyncAsync()
    {
        bool areReady = true;
        foreach (V1Pod pod in (await GetAsync<V1PodList>("pods")).Items)
        {
            areReady &= await SyncAsync(pod, int.Parse(pod.Name().Split('-')[^1], null));
        }

        return areReady;
    }

    /// <summary>The pod's disk fails. Its container is not started again.</summary>
    public async Task LoseVolumeAsync(int number)
    {
        _running.Remove(number, out Container? lost);
        await lab.RunAsync($"kill -KILL {lost!.Process}; wait {lost.Process} || true");
    }

    private async Task<bool> SyncAsync(V1Pod pod, int number)
    {
        Container? container = _running.GetValueOrDefault(number);
        if (pod.DeletionTimestamp() is not null)
        {
            await StopAsync(pod, number, container);
            return false;
        }

        if (container is null)
        {
            await (IsPaused ? Task.CompletedTask : StartAsync(pod, number));
            return false;
        }

        V1Container spec = pod.Spec.Containers.Single();
        await lab.RunAsync($"kill -0 {container.Process} || {{ tail {pod.Name()}.log; false; }}");
        container.HasStarted = container.HasStarted || await ProbeAsync(spec.StartupProbe, number);
        Assert.True(!container.HasStarted || await ProbeAsync(spec.LivenessProbe, number), $"{pod.Name()} is not live");
        bool isReady = container.HasStarted && await ProbeAsync(spec.ReadinessProbe, number);
        if (isReady != container.IsReady)
        {
            container.IsReady = isReady;
            var ready = new { type = "Ready", status = $"{isReady}", lastTransitionTime = $"{DateTime.UtcNow:s}Z" };
            string patch = KubernetesJson.Serialize(
                new { status = new { phase = "Running", conditions = new[] { ready } } });
            await lab.RunAsync($"kubectl patch pod {pod.Name()} --subresource status -p '{patch}'");
        }

        return isReady;
    }

    private async Task StartAsync(V1Pod pod, int number)
    {
        string claimName = pod.Spec.Volumes.Single(one => one.Name == "data").PersistentVolumeClaim.ClaimName;
        V1PersistentVolumeClaim? claim = (await GetAsync<V1PersistentVolumeClaimList>("pvc")).Items
            .SingleOrDefault(one => one.Name() == claimName && one.DeletionTimestamp() is null);
        if (claim is null)
        {
            return;
        }

        if (_claims.GetValueOrDefault(number) != claim.Uid())
        {
            _claims[number] = claim.Uid();
            await lab.RunAsync($"rm -rf /run/10.0.0.{number + 1}.volume/*");
        }

        await MountSecretsAsync(pod.Spec, "image");
        string binding = KubernetesJson.Serialize(
            new { metadata = new { name = pod.Name() }, target = new { name = $"worker-{number}.example" } });
        await lab.RunAsync(
            $"kubectl create --raw /api/v1/namespaces/default/pods/{pod.Name()}/binding -f - <<<'{binding}'");
        string command = CommandOf(pod.Spec.Containers.Single(), number);
        _running[number] = new Container((await lab.RunAsync($"{command} &>{pod.Name()}.log & echo $!")).Trim());
    }

    public async Task MountSecretsAsync(V1PodSpec pod, string root)
    {
        IList<V1Secret> secrets = (await GetAsync<V1SecretList>("secrets")).Items;
        foreach (V1Volume volume in pod.Volumes.Where(one => one.Secret is not null))
        {
            string path = pod.Containers.Single().VolumeMounts.Single(one => one.Name == volume.Name).MountPath;
            if (secrets.SingleOrDefault(one => one.Name() == volume.Secret.SecretName) is not { } secret)
            {
                Assert.True(volume.Secret.Optional);
                await lab.RunAsync($"rm -rf /run/{root}{path}");
                continue;
            }

            foreach ((string name, byte[] bytes) in secret.Data)
            {
                await lab.RunAsync($"""
                    base64 -d <<<{Convert.ToBase64String(bytes)} >/run/secret
                    mkdir -p /run/{root}{path}; mv /run/secret /run/{root}{path}/{name}
                    """);
            }
        }
    }

    private async Task StopAsync(V1Pod pod, int number, Container? container)
    {
        if (container is { IsStopping: false })
        {
            container.IsStopping = true;
            await lab.RunAsync($"kill {container.Process}");
        }

        if (container is not null && await SucceedsAsync($"kill -0 {container.Process}"))
        {
            Assert.True(DateTime.UtcNow < pod.DeletionTimestamp(), $"{pod.Name()} has outlived its grace period");
        }
        else if (pod.Spec.NodeName is not null)
        {
            _running.Remove(number);
            await lab.RunAsync($"kubectl delete pod {pod.Name()} --force --wait=false");
        }
    }

    private Task<bool> ProbeAsync(V1Probe probe, int number) => SucceedsAsync(
        $"curl -fsk {probe.HttpGet.Scheme}://10.0.0.{number + 1}:{probe.HttpGet.Port.Value}{probe.HttpGet.Path}");

    private async Task<bool> SucceedsAsync(string command) =>
        (await lab.RunAsync($"if {command} &>/dev/null; then echo yes; fi")).Trim() == "yes";

    private sealed class Container(string process)
    {
        public string Process => process;

        public bool HasStarted { get; set; }

        public bool? IsReady { get; set; }

        public bool IsStopping { get; set; }
    }
}
