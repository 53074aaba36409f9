using Kv.Client;
using Kv.Cluster.Tests.Folders;
using Kv.Cluster.Tests.Releases;
using Kv.Cluster.Tests.Standby;

namespace Kv.Cluster.Tests.Backups;

/// <summary>The service 'kvctl archive run', through the accidents of its cluster, its disk and its bucket.</summary>
[Long]
public sealed class ArchiveServiceTests
{
    private const string Functions = """
        trap 'echo "failed: $BASH_COMMAND" >&2; cat log >&2' ERR
        trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
        eventually() {
          local end=$((SECONDS + 120))
          while [ $SECONDS -lt $end ]; do "$@" && return; sleep 0.2; done
          "$@"
        }
        serve() { kvctl archive run b "$@" 2>>log & service=$!; }
        stop() { kill $service; wait $service; }
        has() { [ "$(kvctl archive feed b --prefix key 2>/dev/null | grep -c "\"value\":\"$1\"")" = 1 ]; }
        write() { kvctl put key "$1" >/dev/null; eventually has "$1"; }
        time_of() { kvctl archive history b key | grep -P "\t$1\t" | sed -n 1p | cut -f 1; }
        cluster_ids() { kvctl backup list b -o json | grep -oP '"cluster_id": "\K\w+'; }
        is_uploaded() {
          rm -rf d
          kvctl backup download d &>/dev/null && [ "$(kvctl archive get d key 2>/dev/null)" = "$1" ]
        }
        timelines() { ls b/steps | grep -c '\.head$'; }
        """;

    private const string BothTimelinesAreReadable = """
        [ "$(timelines)" = 2 ]
        mapfile -t ids < <(cluster_ids)
        [ "$(kvctl archive get b key --cluster "${ids[0]}" --at "$(<old)")" = old ]
        [ "$(kvctl archive get b key --cluster "${ids[-1]}")" = new ]
        kvctl backup verify b
        """;

    private const string ArchiveOldValue = "serve; write first; write old; time_of old >old; stop";

    [Fact]
    public async Task SecondService_Waits_AndContinuesTheTimelineWhenTheFirstIsKilled()
    {
        await using BackupLab lab = await BackupLab.StartAsync();

        await RunAsync(lab.Cluster, lab[""], """
            serve; first=$service
            write 1
            serve
            eventually grep -q 'waiting: another service' log
            kill -KILL $first
            write 2
            [ "$(timelines)" = 1 ]
            kvctl backup verify b
            """);
    }

    [Fact]
    public async Task ColdCopy_BeginsATimeline_AlsoIfItsRevisionsHaveCaughtUp()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await RunAsync(lab.Cluster, lab[""], "serve; write first; stop");
        await RestartAsync(data => FolderFiles.CopyAsync(data, lab["copy"]));
        await RunAsync(lab.Cluster, lab[""], "serve; kvctl put lost 1; write old; time_of old >old; stop");
        await RestartAsync(data => FolderFiles.ReplaceAsync(data, lab["copy"]));

        await RunAsync(lab.Cluster, lab[""], $$"""
            for n in {1..20}; do kvctl put key $n; done
            serve; write new
            {{BothTimelinesAreReadable}}
            [ "$(kvctl archive scan b | cut -f 1)" = key ]
            """);

        async Task RestartAsync(Func<string, Task> whileStopped)
        {
            await lab.Cluster.KillAsync(0);
            await whileStopped(lab.Cluster.Stores[0].DataFolder);
            lab.Cluster.Start(0);
            await lab.Cluster.WaitReadyAsync();
        }
    }

    [Fact]
    public async Task UnsafeRecovery_BeginsATimeline()
    {
        using var folder = new TemporaryFolder();
        await using TestCluster cluster = await TestCluster.StartAsync(regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        IEnumerable<ulong> lost = (await client.StoresAsync(TestContext.Current.CancellationToken))
            .Where(store => store.ClientAddress != cluster.Seeds[2]).Select(static store => store.Id);
        await RunAsync(cluster, folder.Path, ArchiveOldValue);
        await cluster.KillAsync(0);
        await cluster.KillAsync(1);

        await RunAsync(cluster, folder.Path, $$"""
            export KVCTL_SEEDS={{cluster.Seeds[2]}}
            serve
            eventually kvctl unsafe recover --failed-stores {{string.Join(',', lost)}} --yes
            eventually kvctl put other 1
            write new
            {{BothTimelinesAreReadable}}
            """);
    }

    [Fact]
    public async Task Switchover_BesideAStandby_BeginsATimelineAtTheNewPrimary()
    {
        using var folder = new TemporaryFolder();
        await using Sites sites = await Sites.StartAsync();
        await sites.FollowAsync();

        await RunAsync(sites.Primary, folder.Path, $$"""
            export KVCTL_SEEDS={{sites.BothSeeds}}
            serve; write first; write old; time_of old >old
            kvctl standby promote --seeds {{sites.Standby.Seeds[0]}} --primary {{sites.PrimarySeeds}} --yes --timeout 1m
            write new
            {{BothTimelinesAreReadable}}
            """);
    }

    [Fact]
    public async Task NewCluster_ThatWaitsForItsRestore_GetsNoStepAndNoPoint()
    {
        await using BackupLab lost = await BackupLab.StartAsync();
        await using BackupLab next = await BackupLab.StartAsync();
        await RunAsync(lost.Cluster, lost[""], ArchiveOldValue);

        await RunAsync(next.Cluster, lost[""], $$"""
            kvctl archive feed b --follow >feed & feed=$!
            serve --point-interval 1s
            eventually grep -qE 'no backup of a new cluster|in timeline 2' log
            [ "$(timelines)" = 1 ]
            kvctl backup rotate b | grep 'no backup of a new cluster'
            stop; serve
            kvctl restore b --at latest
            eventually grep -q 'in timeline 2' log
            write new
            eventually grep -q '"value":"new"' feed
            kill $feed; wait $feed
            [ "$(grep -A 1 '"reset"' feed | grep -c '"put"')" = "$(grep -c '"reset"' feed)" ]
            {{BothTimelinesAreReadable}}
            """);
    }

    [Fact]
    public async Task DirectoryOfTheLastRelease_IsContinued_AndThatReleaseStillReadsIt()
    {
        await using BackupLab lab = await BackupLab.StartAsync();

        await RunAsync(lab.Cluster, lab[""], $$"""
            kvctl put key old
            '{{Release.KvCtl}}' backup rotate b --points
            before=$(date -u +%FT%T.%6NZ)
            sleep 1
            serve; write new; stop
            [ "$(kvctl archive get b key --at "$before")" = old ]
            kvctl backup verify b
            '{{Release.KvCtl}}' restore b --at "$before" --replace --yes
            [ "$(kvctl get key)" = old ]
            """);
    }

    [Fact]
    public async Task FullDisk_StopsTheSteps_ButNotTheRestorePoints_AndTheTimelineGoesOn()
    {
        OptionalTool.Require(Environment.IsPrivilegedProcess, "a mount needs root");
        await using BackupLab lab = await BackupLab.StartAsync();
        await File.WriteAllTextAsync(lab["inner"], $$"""
            {{Functions}}
            mkdir b; mount -t tmpfs -o size=16m tmpfs b
            serve --point-interval 2s; write 1
            fallocate -l 13M b/filler
            kvctl put key 2
            eventually grep -q 'less free space' log
            kvctl put key 3
            in_point() { [ "$(kvctl archive get b key 2>/dev/null)" = 3 ]; }
            eventually in_point
            rm b/filler
            write 4
            [ "$(timelines)" = 1 ]
            """, TestContext.Current.CancellationToken);

        await RunAsync(lab.Cluster, lab[""], "unshare --mount bash -euo pipefail inner");
    }

    [Fact]
    public async Task Steps_ComeBackFromTheBucket_WhichKeepsAFileThatTheDiskHasLost()
    {
        ScheduledBackupTests.RequireRestic();
        await using BackupLab lab = await BackupLab.StartAsync();
        await using BackupLab target = await BackupLab.StartAsync();

        await RunAsync(lab.Cluster, lab[""], $$"""
            {{ScheduledBackupTests.UseBucket}}
            restic init
            uploads() { restic snapshots --no-lock --json --tag kvstore-steps | grep -oP '"short_id":"\K\w+'; }
            kvctl put key 1
            serve --upload-interval 100ms; write 2; write 3
            eventually is_uploaded 3
            kvctl restore d --at latest --seeds {{target.Cluster.Seeds[0]}}

            write 4; write 5
            eventually is_uploaded 5
            stop
            whole=$(uploads | tail -n 1)
            rm "$(ls b/steps/*.steps | tail -n 2 | sed -n 1p)"
            serve --upload-interval 100ms
            is_past_removal() { [ "$(uploads | wc -l)" -ge 14 ] || ! uploads | grep -c "$whole"; }
            eventually is_past_removal
            stop
            uploads | grep "$whole"
            [ "$(grep -c 'the archive has a fault' log)" = 1 ]

            restic unlock
            restic tag --add mine "$whole"
            export KVCTL_SEEDS={{target.Cluster.Seeds[0]}}
            old=$(cluster_ids | sed -n 1p)
            point b
            kvctl backup prune b --remove-cluster "$old" --yes
            [ "$(uploads | wc -l)" = 1 ]
            """);

        Assert.Equal("key=3", await target.ScanAsync(""));
    }

    [Fact]
    public async Task Download_WhoseNewestPointIsOfTheServicesDowntime_AlsoFetchesTheBaseOfTheSteps()
    {
        ScheduledBackupTests.RequireRestic();
        await using BackupLab lab = await BackupLab.StartAsync();

        await RunAsync(lab.Cluster, lab[""], $$"""
            {{ScheduledBackupTests.UseBucket}}
            restic init
            kvctl put key 1
            serve; write 2
            eventually test -e b/.next-point
            eventually bash -c 'kvctl cluster status -o json | grep "last_backup_unix_ms.: [0-9]"'
            stop
            kvctl put key 3
            kvctl backup b/kv-$(date -u -d '1 second' +%Y%m%dT%H%M%SZ)
            newest=$(ls b | grep ^kv- | tail -n 1)
            sleep 1
            restic unlock
            (cd b; RESTIC_REPOSITORY=../bucket RESTIC_PASSWORD_FILE=../password RESTIC_CACHE_DIR=../cache \
              restic backup --tag kvstore --tag "$(cd ..; cluster_ids | tail -n 1)" "$newest")
            serve --upload-interval 100ms; write 4
            eventually is_uploaded 4
            """);
    }

    private static Task<string> RunAsync(TestCluster cluster, string folder, string commands) =>
        ScheduledBackupTests.BashAsync(cluster, folder, $"{Functions}\n{commands}");
}
