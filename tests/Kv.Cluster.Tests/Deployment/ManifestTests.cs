using k8s;
using k8s.Models;

namespace Kv.Cluster.Tests.Deployment;

public sealed class ManifestTests
{
    [Fact]
    public void Pod_WaitsForItsQuorum_AndRestartsWithinTwoMinutesIfItHangs()
    {
        string manifest = File.ReadAllText($"{Programs.RepositoryRoot}/config/kubernetes/kvstore.yaml");
        V1PodSpec pod = KubernetesYaml.LoadAllFromString(manifest).OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        V1Container container = pod.Containers.Single();
        V1Probe live = container.LivenessProbe;

        // The defaults are those of Kubernetes.
        long seconds = ((live.PeriodSeconds ?? 10) * (live.FailureThreshold ?? 3)) + (live.TimeoutSeconds ?? 1)
            + (live.TerminationGracePeriodSeconds ?? pod.TerminationGracePeriodSeconds ?? 30);

        Assert.InRange(seconds, 1, 120);
        Assert.True(container.StartupProbe is null or { TerminationGracePeriodSeconds: <= 30 });
        Assert.Equal("60min", container.Env.Single(variable => variable.Name == "KV_STOP_QUORUMWAITMS").Value);
        Assert.True(pod.TerminationGracePeriodSeconds > 3_600);
    }
}
