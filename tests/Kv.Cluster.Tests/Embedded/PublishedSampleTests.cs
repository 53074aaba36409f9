using System.Globalization;
using k8s;
using k8s.Models;
using Kv.Base;
using Kv.Cluster.Tests.Deployment;

namespace Kv.Cluster.Tests.Embedded;

/// <summary>
/// The sample, built from the packages, as three instances in network namespaces. Up to nine servers run under load
/// with default timeouts, which leaves no CPU for other tests.
/// </summary>
[Long]
[Collection(nameof(Alone))]
public sealed class PublishedSampleTests(ITestOutputHelper output)
{
    private static readonly string[] Victims = ["parent", "child", "both"];

    /// <summary>Together, the ways start their instances in every order.</summary>
    [Theory]
    [InlineData("", "0 1 2", "2 1 0")]
    [InlineData("--use-current-runtime --self-contained", "0 2 1", "1 2 0")]
    [InlineData("--use-current-runtime -p:PublishSingleFile=true", "1 0 2", "2 0 1")]
    [InlineData("-p:PublishAot=true", "2 1 0", "0 1 2")]
    public async Task EveryWayOfPublishing_SurvivesKillsWipesAndDeployments(
        string options, string firstOrder, string secondOrder) =>
        await SurviveAsync(options, firstOrder, secondOrder, kills: 3);

    [Fact]
    [Soak]
    public async Task ManyKills_LoseNothing_AndBlockedPoolsPauseNoWriteForASecond() => Assert.InRange(
        await SurviveAsync("", "0 1 2", "2 1 0", TestVariables.Number("KV_TEST_KILLS", 50)), 0, 1);

    [Fact]
    public async Task Manual_SecuresBacksUpAndMovesTheCluster_UnderLoad()
    {
        await using Workshop workshop = await Workshop.OpenAsync();
        await workshop.PublishSampleAsync("");
        await using Lab lab = await StartLabAsync(workshop);
        string[] operate = Workshop.Blocks("Operate", "bash");
        string[] move = Workshop.Blocks("Move to separate stores", "bash");

        await lab.RunAsync($$"""
            for n in 0 1 2; do start $n; done
            all_ready
            {{operate[0]}}
            leaders_are_spread() { [ "$(kvctl store list -o json | grep -c '"leader_count": [23]')" = 3 ]; }
            eventually leaders_are_spread
            responds 0 worker
            [ "$(curl -fs -X POST 10.0.0.1:8080/counter)$(curl -fs -X POST 10.0.0.2:8080/counter)" = 12 ]
            start_load
            {{operate[1]}}
            install -m 644 shop.token /run/tls
            variables+=(Kv__TokenFile=/run/tls/shop.token)
            deploy /run/next
            {{operate[2]}}
            if env -u KVCTL_TOKEN_FILE kvctl get counter; then false; fi
            dashboard_shows_backup() {
              curl -fs --cacert certs/ca.crt --cert "$KVCTL_CERT" --key "$KVCTL_KEY" -u ":$(<ann.token)" \
                https://shop-1.shop.default.svc:7402/dashboard/cluster.json | grep -o '"lastBackupUnixMs":[1-9]'
            }
            eventually dashboard_shows_backup

            for n in 0 1 2; do
              at=kv-$n.shop.default.svc
              enter=(nsenter "--net=/run/netns/10.0.0.$((n + 4))")
              [ $n != 2 ] || enter=()
              "${enter[@]}" kvserver --data /run/kv-$n --join shop-0.shop.default.svc:7401 \
                --tls-ca /run/tls/ca.crt --tls-cert /run/tls/tls.crt --tls-key /run/tls/tls.key \
                --listen-client 0.0.0.0:7400 --listen-peer 0.0.0.0:7401 --listen-http 0.0.0.0:7402 \
                --set advertise.client=$at:7400 --set advertise.peer=$at:7401 --set advertise.http=$at:7402 \
                &>kv-$n.log &
              eventually curl -fs --cacert certs/ca.crt https://$at:7402/readyz
            done
            {{move[0]}}
            export KVCTL_SEEDS=kv-0.shop.default.svc:7400,kv-1.shop.default.svc:7400,kv-2.shop.default.svc:7400
            variables+=("ConnectionStrings__Kv=$KVCTL_SEEDS" Kv__Tls__CaFile=/run/tls/ca.crt)
            variables+=(Kv__Tls__CertificateFile=/run/tls/tls.crt Kv__Tls__KeyFile=/run/tls/tls.key)
            deploy /run/app
            {{move[1]}}
            eventually kvctl cluster check
            """);

        Assert.InRange(int.Parse(await lab.RunAsync("check_load"), CultureInfo.InvariantCulture), 1, int.MaxValue);
        Assert.Equal("3", await lab.RunAsync("pgrep -cx kvserver"));
    }

    private static async Task<Lab> StartLabAsync(Workshop workshop)
    {
        List<object> manifest = KubernetesYaml.LoadAllFromString(
            await File.ReadAllTextAsync($"{Programs.RepositoryRoot}/samples/Kv.MultiRaft/kubernetes.yaml"));
        V1StatefulSetSpec pods = manifest.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal("Parallel", pods.PodManagementPolicy);
        Assert.Equal("1", manifest.OfType<V1PodDisruptionBudget>().Single().Spec.MaxUnavailable.Value);
        IEnumerable<string> variables = pods.Template.Spec.Containers.Single().Env.Select(static one =>
            $"{one.Name}={one.Value ?? "POD"}".Replace("/var/lib/shop", "/run/POD").Replace("/etc/shop", "/run"));
        Lab lab = await Lab.StartAsync();
        await lab.RunAsync($"""
            PATH=$PWD/artifacts/native:$PATH DOTNET_ROOT='{Workshop.DotnetRoot}'
            source '{Programs.RepositoryRoot}/tests/Kv.Cluster.Tests/Embedded/embedded.sh'
            variables=({string.Join(' ', variables)})
            prepare_instances '{workshop["published"]}'
            """);
        return lab;
    }

    /// <summary>Returns the longest write, in seconds, while the thread pools of two instances were blocked.</summary>
    private async Task<double> SurviveAsync(string options, string firstOrder, string secondOrder, int kills)
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        await using Workshop workshop = await Workshop.OpenAsync();
        await workshop.PublishSampleAsync(options);
        await using Lab lab = await StartLabAsync(workshop);
        await lab.RunAsync($"""
            for n in {firstOrder}; do start $n; done
            all_ready
            for n in 0 1 2; do crash $n parent stays; done
            eventually no_store_is_left
            rm -r /run/shop-?
            for n in {secondOrder}; do start $n; done
            all_ready
            start_load
            """);
        for (int kill = 0; kill < kills; kill++)
        {
            Watchdog.Current.ReachCount("kills", kill, kills);
            await lab.RunAsync($"crash {random.Next(3)} {Victims[kill % 3]}; all_ready");
        }

        await lab.RunAsync("""
            crash 1 both stays; rm -r /run/shop-1; start 1; all_ready
            deploy /run/next
            deploy /run/app
            """);
        output.WriteLine($"{await lab.RunAsync("check_load")} acknowledged writes, {kills} kills");
        double longest = await WriteBesideBlockedPoolsAsync(lab);
        await WipeTwoWhileTheThirdIsUnreachableAsync(lab);
        await lab.RunAsync("for n in 0 1 2; do stop $n; done; no_store_is_left");
        return longest;
    }

    private async Task<double> WriteBesideBlockedPoolsAsync(Lab lab)
    {
        string longest = await lab.RunAsync("""
            kill -USR1 ${parents[0]} ${parents[1]}
            while curl -s -m 1 -o /dev/null 10.0.0.1:8080/live; do :; done
            curl -fs -X POST -o /dev/null -w '%{time_total}\n' '10.0.0.3:8080/accounts/b[1-300]/1' | sort -n | tail -1
            touch /run/unblock
            """);
        output.WriteLine($"the longest write beside two blocked pools took {longest} s");
        return double.Parse(longest, CultureInfo.InvariantCulture);
    }

    private static Task<string> WipeTwoWhileTheThirdIsUnreachableAsync(Lab lab) => lab.RunAsync("""
        ip link set port3 down
        for n in 0 1; do crash $n both stays; rm -r /run/shop-$n shop-$n.log; done
        start 0; start 1
        eventually grep -q 'waiting for.*shop-2' shop-0.log
        sleep 4
        if get 0 ready; then false; fi
        ip link set port3 up
        eventually grep -q 'joining through' shop-0.log
        if grep 'is bootstrapped' shop-[01].log; then false; fi
        """);
}
