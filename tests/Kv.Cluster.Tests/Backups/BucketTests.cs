using System.Text.RegularExpressions;

namespace Kv.Cluster.Tests.Backups;

/// <summary>Uploads and downloads with the real restic, where it fails or is not alone.</summary>
[Long]
public sealed class BucketTests
{
    [Fact]
    public Task Upload_RelativePathsInsideAFileAndACommand_StartAtTheUsersDirectory() => RunAsync("""
        unset RESTIC_REPOSITORY RESTIC_PASSWORD_FILE
        echo bucket >repository
        mv password 'the password'
        export RESTIC_REPOSITORY_FILE=repository RESTIC_PASSWORD_COMMAND='cat "the password"'
        point b
        kvctl backup download d
        """);

    [Fact]
    public Task Download_SnapshotFromWindows_IsFound() => RunAsync("""
        point b
        instead snapshots '"$real" "$@" | tr / "\\" | sed "s/[\\]/&&/g"'
        restic snapshots --json | grep -F 'b\\kv-'
        kvctl backup download d
        """);

    [Fact]
    public Task Upload_ThatSavesAnIncompleteSnapshot_ForgetsIt_AndExitsWith1() => RunAsync("""
        point b
        before=$(restic list snapshots)
        instead backup '"$real" backup --exclude "*.rows" "${@:2}"; exit 3'
        [ "$(point b 2>log; echo $?)" = 1 ]
        grep 'is good, but not uploaded' log
        [ "$(restic list snapshots)" = "$before" ]
        """);

    [Theory]
    [InlineData("*.rows")]
    [InlineData("manifest.json")]
    public Task Download_NewestSnapshotIsIncomplete_TakesTheOneBefore(string lost) => RunAsync($$"""
        point b
        whole=$(ls b)
        first=$(restic list snapshots)
        instead backup '"$real" backup --exclude "{{lost}}" "${@:2}"'
        point b
        kvctl backup download d 2>log
        grep 'skipped because it is incomplete' log
        [ "$(ls d)" = "$whole" ]
        kvctl backup verify "d/$whole"
        restic forget "$first"
        [ "$(kvctl backup download e; echo $?)" = 6 ]
        """);

    [Fact]
    public Task Download_At_NamesItsMoment_AndHowToGetTheNextPoint() => RunAsync("""
        point b
        first=$(ls b)
        between=$(date -u +%FT%T.%6NZ)
        point b
        kvctl backup download d --at "$between" 2>log
        grep "the restore point is d/$first, of " log
        kvctl backup download e --at "$(grep -oP 'give --at "\K[^"]*' log)"
        test -d "e/$(ls b | tail -n 1)"
        """);

    [Fact]
    public Task Rotate_BesideAnotherUpload_PrunesOnceThatHasEnded() => RunAsync("""
        { until grep -qs 'already locked' log; do sleep 0.1; done; echo done; } | restic backup --stdin &>/dev/null &
        until [ -n "$(ls bucket/locks)" ]; do sleep 0.1; done
        point b 2>log
        test ! -e b/.prune-is-due
        """);

    [Fact]
    public Task Rotate_PruningFailsWithoutALock_RecordsThePoint_AndExitsWith1() => RunAsync("""
        instead prune 'exit 12'
        [ "$(point b 2>log; echo $?)" = 1 ]
        grep 'is good, but removing older snapshots has failed' log
        kvctl cluster status -o json | grep '"last_backup_unix_ms": [0-9]'
        [ "$(kvctl backup prune b; echo $?)" = 12 ]
        """);

    [Fact]
    public async Task CronJob_BesideTheUploadOfAnotherPod_LeavesItsLock()
    {
        OptionalTool.Require(Environment.IsPrivilegedProcess, "a namespace of process ids needs root");
        string manifest = await File.ReadAllTextAsync(
            $"{Programs.RepositoryRoot}/config/kubernetes/backup.yaml", TestContext.Current.CancellationToken);
        string command = manifest.Split("- command: [")[1].Split(']')[0].Replace(",", "").Replace("\n", "")
            .Replace("&keep", "").Replace("/var/lib/kvstore/backups", "b");
        string host = Regex.Match(manifest, "hostname: (.+)").Groups[1].Value;

        await RunAsync($$"""
            pod() {
              local name='{{host}}'
              unshare --uts --pid --fork --mount-proc --kill-child sh -c 'hostname $0; exec "$@"' "${name:-$1}" "${@:2}"
            }
            mkfifo input
            pod other sh -c 'until [ "${!:-0}" -ge 999 ]; do true & done; restic backup --stdin <input' &
            exec 7>input
            until lock=$(ls bucket/locks | grep -x "[0-9a-f]*"); do sleep 0.1; done
            instead prune 'exit 0'
            pod own {{command}} 7>&-
            [ -e "bucket/locks/$lock" ]
            echo data >&7
            exec 7>&-
            wait $!
            """);
    }

    /// <summary>The function <c>instead</c> replaces one command of restic by a line of bash.</summary>
    private static async Task RunAsync(string commands)
    {
        ScheduledBackupTests.RequireRestic();
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 100).Select(static i => $"k{i}={i:d100}")]);
        await ScheduledBackupTests.BashAsync(lab.Cluster, lab[""], $$"""
            {{ScheduledBackupTests.UseBucket}}
            trap 'echo "failed: $BASH_COMMAND" >&2; cat log >&2' ERR
            restic init
            mkdir shims
            export real=$(command -v restic) PATH=$PWD/shims:$PATH
            instead() {
              printf '#!/bin/bash\n[ "$1" = %s ] || exec "$real" "$@"\n%s\n' "$1" "$2" >shims/restic
              chmod +x shims/restic
              hash -r
            }
            {{commands}}
            """);
    }
}
