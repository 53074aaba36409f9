using k8s;
using k8s.Models;
using Kv.Cluster.Tests.Monitoring;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Deployment;

/// <summary>The tasks of docs/operate/containers.md, against the real API server and controllers, under load.</summary>
[Long]
public sealed partial class KubernetesTests : IAsyncLifetime
{
    private const string Apply = "kubectl apply -f config/kubernetes/kvstore.yaml";

    private static readonly string[] Pods = [.. Enumerable.Range(0, 4).Select(n => $"kvstore-{n}.kvstore.default.svc")];
    private static readonly string[] Steps = FirstTenMinutesTests.Blocks("docs/operate/containers.md", "bash");
    private static readonly string Install = string.Concat(Steps[..2]);

    private Lab _lab = null!;
    private Kubelet _kubelet = null!;
    private bool _isLoaded;

    public async ValueTask InitializeAsync()
    {
        string tools = $"{Programs.RepositoryRoot}/artifacts/tools/kubernetes/bin";
        Tools.Require(Directory.Exists(tools) ? [] : ["etcd", "kube-apiserver", "kube-controller-manager", "kubectl"]);
        _lab = await ContainerImage.StartAsync(Pods);
        _kubelet = new Kubelet(_lab);
        await _lab.RunAsync($"""
            PATH='{tools}':$PATH
            echo 127.0.0.1 localhost | cat - /run/image/etc/hosts >/run/hosts; mount --bind /run/hosts /etc/hosts
            start_control_plane
            """);
    }

    public ValueTask DisposeAsync() => _lab?.DisposeAsync() ?? ValueTask.CompletedTask;

    [Fact]
    public async Task EveryTask_KeepsTheQuorum_AndFailsNoWrite()
    {
        await RunAndSettleAsync(Install + "export KVCTL_TOKEN_FILE=root.token");
        await StartLoadAsync();
        Assert.Contains("access denied", await _lab.RunAsync("env -u KVCTL_TOKEN_FILE kvctl get a || true"));
        Assert.Contains("zone=zone-1", await _lab.RunAsync("kvctl store show 2"));
        await RunAndSettleAsync($"kubectl delete secret kvstore-admin; {Apply}");

        await RunAndSettleAsync("kubectl scale statefulset kvstore --replicas 4");
        string added = await _lab.RunAsync("kvctl store list | awk '/kvstore-3/ { print $1 }'");
        await RunAndSettleAsync($"kvctl store drain {added} --wait; kubectl scale statefulset kvstore --replicas 3");
        await _lab.RunAsync($"kubectl delete pvc data-kvstore-3; eventually kvctl store remove {added}");

        await _lab.RunAsync(Evict(1));
        Assert.Contains("disruption budget", await _lab.RunAsync($"{Evict(2)} || true"));
        await RunAndSettleAsync("");

        await LoseAVolumeAndUpgradeAsync();
        await CheckLoadAsync();
        await RunTheBackupJobAsync();
    }

    [Fact]
    public async Task RestorePod_BringsBackWhatTheBackupJobAndTheArchiveSaved()
    {
        await RunAndSettleAsync(Install);
        await _lab.RunAsync($"""
            export KVCTL_TOKEN_FILE=root.token KVCTL_CA=certs/ca.crt KVCTL_SEEDS={Pods[0]}:7400
            eventually kvctl put shop/1 paid
            """);
        await RunTheBackupJobAsync();
        await RunTheArchiveAsync();
        await RestoreAsync();
    }

    [Fact]
    public async Task Manifests_ApplyOverThoseOfTheLastRelease()
    {
        string old = await Tools.RunAsync("git", "show", "025ddb8:config/kubernetes/kvstore.yaml");
        string founders = string.Join(',', Pods[..3].Select(static pod => $"{pod}:7401"));
        // The cluster is closed before the upgrade, as the changelog asks.
        await RunAndSettleAsync($"""
            {Install.Replace(Apply, "")}
            kubectl apply -f - <<'END'
            {old}
            END
            export KVCTL_TOKEN_FILE=root.token KVCTL_CA=certs/ca.crt KVCTL_SEEDS={Pods[0]}:7400
            eventually kvctl cluster init --founders {founders} --admin root &>init.log &
            """);
        await StartLoadAsync();

        await RunAndSettleAsync(Apply);

        await CheckLoadAsync();
        Assert.Contains("access denied", await _lab.RunAsync("env -u KVCTL_TOKEN_FILE kvctl get a || true"));
    }

    private static string Evict(int pod) =>
        $"kubectl create --raw /api/v1/namespaces/default/pods/kvstore-{pod}/eviction -f - <<<"
        + $$"""'{ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": "kvstore-{{pod}}" } }'""";

    /// <summary>The job's image is this machine's Debian with the files of its Containerfile.</summary>
    private async Task RunTheBackupJobAsync()
    {
        string tools = $"{Programs.RepositoryRoot}/artifacts/tools/backup/bin";
        await _lab.RunAsync($$"""
            mkdir -p s3/bucket
            '{{tools}}/rclone' serve s3 --addr 10.0.0.254:9000 --auth-key backup,secret s3 &>rclone.log &
            printf '%s\n' RESTIC_REPOSITORY=s3:http://10.0.0.254:9000/bucket/kvstore RESTIC_PASSWORD=password \
              AWS_ACCESS_KEY_ID=backup AWS_SECRET_ACCESS_KEY=secret >restic.env
            restic() { env $(<restic.env) '{{tools}}/restic' --no-cache "$@"; }
            eventually restic init
            {{Steps[2]}}
            kubectl create job first --from cronjob/kvstore-backup
            add_machine job
            install -D -t /run/job/opt/kvstore artifacts/native/* config/backup/kvbackup.sh '{{tools}}/restic'
            { cat /run/image/etc/hosts; echo 10.0.0.1 kvstore.default.svc; } >/run/job/etc/hosts
            install -d -o 7400 -g 7400 /run/job.volume /run/job/var/lib/kvstore
            """);
        V1PodSpec pod = (await _kubelet.GetAsync<V1Job>("job first")).Spec.Template.Spec;
        await _kubelet.MountSecretsAsync(pod, "job");

        await _lab.RunAsync($"""
            mount -o remount,bind,ro /run/job
            mount --bind /run/job.volume /run/job/var/lib/kvstore
            {await _kubelet.CommandWithSecretsAsync(pod.Containers.Single(), at: 4, root: "job")}
            restic ls latest | grep manifest.json
            kvctl cluster status -o table | grep 'last verified backup.*[0-9]'
            kubectl create job fallback --from cronjob/kvstore-backup-fallback
            """);

        // The first job's volume may be on a dead node.
        V1PodSpec fallback = (await _kubelet.GetAsync<V1Job>("job fallback")).Spec.Template.Spec;
        Assert.All(fallback.Volumes, static volume => Assert.Null(volume.PersistentVolumeClaim));
        Assert.Contains("has recorded a backup", await _lab.RunAsync(
            await _kubelet.CommandWithSecretsAsync(fallback.Containers.Single(), at: 4, root: "job")));
    }

    /// <summary>The pod's second start uploads its steps at once.</summary>
    private async Task RunTheArchiveAsync()
    {
        await _lab.RunAsync(Steps[3]);
        V1Deployment archive = await _kubelet.GetAsync<V1Deployment>("deployment kvstore-archive");
        V1PodSpec pod = archive.Spec.Template.Spec;
        V1PodSpec job = (await _kubelet.GetAsync<V1Job>("job first")).Spec.Template.Spec;
        Assert.Equal(KubernetesJson.Serialize(job.Volumes), KubernetesJson.Serialize(pod.Volumes));
        Assert.Equal("Recreate", archive.Spec.Strategy.Type);
        string command = await _kubelet.CommandWithSecretsAsync(pod.Containers.Single(), at: 4, root: "job");

        await _lab.RunAsync($$"""
            fed() { kvctl archive feed /run/job.volume/backups | grep "$1"; }
            uploaded() { restic snapshots --no-lock --tag kvstore-steps --json | grep short_id; }
            {{command}} &>archive.log &
            eventually fed paid
            kvctl put shop/2 shipped
            eventually fed shipped
            kill $!; wait $! || true
            {{command}} &>archive.log &
            eventually uploaded
            kill $!; wait $! || true
            """);
    }

    /// <summary>The test stands in for <c>kubectl wait</c> and <c>kubectl exec</c>, which need a kubelet.</summary>
    private async Task RestoreAsync()
    {
        string rows = await _lab.RunAsync("kvctl scan -o plain");
        await _lab.RunAsync("kvctl delete-range --all --yes; mount -o remount,bind,rw /run/job");
        await _lab.RunAsync(Steps[4].Split("kubectl wait pod/kvstore-restore")[0]);
        V1PodSpec pod = (await _kubelet.GetAsync<V1Pod>("pod kvstore-restore")).Spec;
        await _kubelet.MountSecretsAsync(pod, "job");
        V1Container container = pod.Containers.Single();
        container.Command = ["env", "--chdir", container.WorkingDir];
        string exec = await _kubelet.CommandWithSecretsAsync(container, at: 4, root: "job");

        await _lab.RunAsync($"""
            mount -o remount,bind,ro /run/job
            {exec} sh -c 'kvctl backup verify backups'
            {exec} {Steps[4].Split("kubectl exec kvstore-restore --")[1]}
            """);

        Assert.Equal(rows, await _lab.RunAsync("kvctl scan -o plain"));
    }

    /// <summary>The rollout deletes pod 2 before pod 0 has a volume again.</summary>
    private async Task LoseAVolumeAndUpgradeAsync()
    {
        _kubelet.IsPaused = true;
        await _kubelet.LoseVolumeAsync(0);
        await _lab.RunAsync("""
            kubectl delete pvc data-kvstore-0 --wait=false
            kubectl delete pod kvstore-0 --wait=false
            kubectl set image statefulset kvstore kvserver=kvstore:next
            # Some versions of the controller would wait.
            kubectl delete pod kvstore-2 --wait=false
            """);
        await Wait.UntilAsync(async () =>
        {
            await SyncAsync();
            string log = await _lab.RunAsync("cat kvstore-2.log");
            return log.Contains("the stop waits", StringComparison.Ordinal) ? null : log;
        });
        _kubelet.IsPaused = false;
        await RunAndSettleAsync("");
    }

    private async Task<bool> SyncAsync()
    {
        await Task.Delay(500, TestContext.Current.CancellationToken);
        bool areReady = await _kubelet.SyncAsync();
        if (_isLoaded)
        {
            Assert.True(_kubelet.RunningCount >= 2);
            Assert.DoesNotContain("no-quorum", await _lab.RunAsync("kvctl cluster check || true"));
        }

        return areReady;
    }

    private async Task RunAndSettleAsync(string commands)
    {
        await _lab.RunAsync(commands);
        await Wait.UntilAsync(async () =>
        {
            bool areReady = await SyncAsync();
            V1StatefulSet set = await _kubelet.GetAsync<V1StatefulSet>("statefulset kvstore");
            int?[] counts = [_kubelet.RunningCount, set.Status.UpdatedReplicas, set.Status.ReadyReplicas];
            bool isSettled = areReady && set.Status.ObservedGeneration == set.Generation()
                && counts.All(count => count == set.Spec.Replicas);
            return isSettled ? null : await _lab.RunAsync("tail -n 4 controllers.log kvstore-*.log || true");
        });
    }

    private async Task StartLoadAsync()
    {
        await _lab.RunAsync($"""
            export KVCTL_CA=certs/ca.crt KVCTL_SEEDS={string.Join(',', Pods[..3].Select(pod => $"{pod}:7400"))}
            for key in b c d; do kvctl region split --key $key; done
            count=0
            until [ -e stop ]; do
              for key in a b c d; do kvctl put $key$((++count)) value || echo failed >&2; echo >>sent; done
              sleep 0.2
            done >/dev/null 2>failures &
            load=$!
            """);
        _isLoaded = true;
    }

    private async Task CheckLoadAsync()
    {
        Assert.Equal("", await _lab.RunAsync("touch stop; wait $load || true; cat failures"));
        Assert.Equal(await _lab.RunAsync("wc -l <sent"), await _lab.RunAsync("kvctl export - 2>/dev/null | wc -l"));
        await _lab.RunAsync("eventually kvctl cluster check");
    }
}
