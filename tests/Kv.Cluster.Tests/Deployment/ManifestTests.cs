using k8s;
using k8s.Models;
using Kv.Cluster.Tests.Monitoring;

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

    [Theory]
    [InlineData("send")]
    [InlineData("apply")]
    public void StandbyUnit_AfterATakeoverOrPromotion_StaysDown(string service) => Assert.Contains(
        "RestartPreventExitStatus=2 8", ContainerImage.Read($"standby/kvstandby-{service}.service"));

    /// <summary>Each container starts twice, with a script in the place of kvctl.</summary>
    [Theory]
    [NeedsLinux("sh")]
    [InlineData("exit 8", "ran 8 8 ")]
    [InlineData("exit 1", "ran 1 ran 1 ")]
    [Sweep(QuickRows = 1)]
    public async Task StandbyPod_RestartsItsService_UnlessItWasTakenOver(string kvctl, string expected)
    {
        foreach (V1Deployment one in KubernetesYaml.LoadAllFromString(ContainerImage.Read("kubernetes/standby.yaml")))
        {
            using var home = new TemporaryFolder();
            await File.WriteAllTextAsync(home["script"], $"#!/bin/sh\nprintf 'ran '; {kvctl}");
            V1PodSpec pod = one.Spec.Template.Spec;
            V1Container container = pod.Containers.Single();
            const string Twice = """
                install "$0/script" "$0/kvctl"
                for n in 1 2; do HOME=$0 PATH=$0:$PATH "$@" 2>/dev/null; printf '%s ' $?; done
                """;

            Assert.Equal(expected, await Tools.RunAsync("sh", ["-c", Twice, home.Path, .. container.Command]));
            string volume = container.VolumeMounts.Single(mount => mount.MountPath == "/var/lib/kvstore").Name;
            Assert.NotNull(pod.Volumes.Single(each => each.Name == volume).EmptyDir);
        }
    }
}
