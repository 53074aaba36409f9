// Two sites share the lab's API server, but all their pods see the namespace "default". Each site has its own CA and
// its own hosts file, in which the same internal names mean its own pods. Load balancers are socat processes.
using k8s.Models;

namespace Kv.Cluster.Tests.Deployment;

public sealed partial class KubernetesTests
{
    [Fact]
    public async Task TwoSites_WithTheSameNamespace_FollowAndSwitchOver()
    {
        Monitoring.Tools.Require("socat");
        await _lab.RunAsync("""
            echo 127.0.0.1 localhost >/run/hosts
            for site in a b; do cp -a /run/image /run/$site; : >/run/$site/etc/hosts; done
            at() { kvctl "${@:2}" --seeds kvstore-0.$1.test:7400 --ca $1/certs/ca.crt --token-file $1/root.token; }
            ready() { curl -fsk https://10.0.0.$1:7402/readyz; }
            primary='--primary kvstore-0.a.test:7400 --primary-ca a/certs/ca.crt --primary-token-file a/root.token'
            """);
        await InstallSiteAsync("a", other: "b", first: 1);
        await InstallSiteAsync("b", other: "a", first: 4);
        await _lab.RunAsync($"""
            at a put early 1
            at a user add standby --role backup >primary.token
            at b role grant follower write --all
            at b user add standby --role follower --role monitor >standby.token
            at b standby init $primary
            {Steps[7]}
            """);

        await StartServiceAsync("a", at: 1);
        await StartServiceAsync("b", at: 4);
        await _lab.RunAsync("""
            eventually at b standby status --lag-max 1m &>/dev/null
            eventually at b get early --any-site 2>/dev/null
            # The script around apply passes the signal on.
            kill $!; wait $!
            at a put late 2
            at b standby promote $primary --yes
            """);

        Assert.Equal("early\t1\nlate\t2", await _lab.RunAsync("at b get early late -o plain"));
    }

    /// <summary>The cluster runs before it gets its site's names. Its pods are at 10.0.0.FIRST and after.</summary>
    private async Task InstallSiteAsync(string site, string other, int first)
    {
        await _lab.RunAsync($"""
            kubectl create namespace {site}
            kubectl config set-context {site} --cluster lab --user lab --namespace {site}
            kubectl config use-context {site}
            site={site}.test other={other}.test
            mkdir {site}; ln -s ../config {site}/
            for n in 0 1 2; do
              echo 10.0.0.$(({first} + n)) kvstore-$n.kvstore.default.svc kvstore.default.svc >>/run/{site}/etc/hosts
              add_container {site}$n /var/lib/kvstore {site}
            done
            (cd {site}; {Install})
            """);
        await StartStoresAsync(site, first, isRollout: false);
        await _lab.RunAsync($"(cd {site}; {Steps[5]})");
        foreach (V1Service service in (await _kubelet.GetAsync<V1ServiceList>("services")).Items
            .Where(one => one.Spec.Type == "LoadBalancer"))
        {
            string selector = string.Join(',', service.Spec.Selector.Select(one => $"{one.Key}={one.Value}"));
            V1Pod pod = (await _kubelet.GetAsync<V1PodList>($"pods -l {selector}")).Items.Single();
            int at = first + int.Parse(pod.Name().Split('-')[^1], null);
            V1ServicePort port = service.Spec.Ports.Single();
            await _lab.RunAsync($"""
                ip address add 10.0.0.10{at}/24 dev lab
                echo 10.0.0.10{at} {service.Name()}.$site | tee -a /run/hosts /run/[ab]/etc/hosts
                socat TCP-LISTEN:{port.Port},bind=10.0.0.10{at},fork,nodelay \
                  TCP:10.0.0.{at}:{port.TargetPort.Value},nodelay &>/dev/null &
                """);
        }

        await _lab.RunAsync(Steps[6]);
        await StartStoresAsync(site, first, isRollout: true);
        await _lab.RunAsync($"eventually at {site} cluster check");
    }

    private async Task StartStoresAsync(string site, int first, bool isRollout)
    {
        V1PodSpec pod = (await _kubelet.GetAsync<V1StatefulSet>("statefulset kvstore")).Spec.Template.Spec;
        IList<V1ConfigMap> maps = (await _kubelet.GetAsync<V1ConfigMapList>("configmaps")).Items;
        await _kubelet.MountSecretsAsync(pod, site);
        for (int n = 0; n < 3; n++)
        {
            string name = $"{site}{n}";
            await _lab.RunAsync($"""
                {(isRollout ? $"kill ${name}; wait ${name}" : "")}
                {Kubelet.CommandOf(pod.Containers.Single(), n, root: name, at: first + n, maps: maps)} &>{name}.log &
                {name}=$!
                """);
            if (isRollout || n == 2)
            {
                await _lab.RunAsync($"for n in $(seq {first} {first + 2}); do eventually ready $n; done");
            }
        }
    }

    private async Task StartServiceAsync(string site, int at)
    {
        await _lab.RunAsync($"kubectl config use-context {site}; add_container {site}3 /var/lib/kvstore {site}");
        V1PodSpec pod = (await _kubelet.GetAsync<V1DeploymentList>("deployments")).Items.Single().Spec.Template.Spec;
        IList<V1ConfigMap> maps = (await _kubelet.GetAsync<V1ConfigMapList>("configmaps")).Items;
        await _kubelet.MountSecretsAsync(pod, site);
        string command = Kubelet.CommandOf(pod.Containers.Single(), 0, root: $"{site}3", at: at, maps: maps);
        await _lab.RunAsync($"{command} &>{site}3.log &");
    }
}
