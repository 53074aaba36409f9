using k8s;
using k8s.Models;

namespace Kv.Cluster.Tests.Deployment;

public sealed class ManifestTests
{
    [Theory]
    [InlineData("config/kubernetes/kvstore.yaml", "KV_STOP_QUORUMWAITMS")]
    [InlineData("samples/Kv.MultiRaft/kubernetes.yaml", "KvStore__Stop__QuorumWaitMs")]
    public void Pod_WaitsForItsQuorum_AndRestartsWithinTwoMinutesIfItHangs(string manifest, string quorumWait)
    {
        V1PodSpec pod = KubernetesYaml.LoadAllFromString(File.ReadAllText($"{Programs.RepositoryRoot}/{manifest}"))
            .OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        V1Container container = pod.Containers.Single();
        V1Probe live = container.LivenessProbe;

        // The defaults are those of Kubernetes.
        long seconds = ((live.PeriodSeconds ?? 10) * (live.FailureThreshold ?? 3)) + (live.TimeoutSeconds ?? 1)
            + (live.TerminationGracePeriodSeconds ?? pod.TerminationGracePeriodSeconds ?? 30);

        Assert.InRange(seconds, 1, 120);
        Assert.True(container.StartupProbe is null or { TerminationGracePeriodSeconds: <= 30 });
        Assert.Equal("60min", container.Env.Single(variable => variable.Name == quorumWait).Value);
        Assert.True(pod.TerminationGracePeriodSeconds > 3_600);
    }
}
