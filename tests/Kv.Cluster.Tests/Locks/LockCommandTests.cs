using System.Diagnostics;

namespace Kv.Cluster.Tests.Locks;

/// <summary>kvctl lock in a real shell: its command behaves as without it, and no process outlives the lock.</summary>
public sealed class LockCommandTests(ThreeStores stores) : IClassFixture<ThreeStores>, IDisposable
{
    /// <summary>Starts a step, and a daemon that ignores SIGTERM and leaves the session.</summary>
    private const string Job = """
        printf '%s\n' '#!/bin/sh' 'echo $PPID >guard' \
          "(setsid sh -c 'trap \"\" TERM; echo \$\$ >daemon; exec sleep 900' &)" \
          "sh -c 'echo \$\$ >step; exec sleep 900'" 'echo finished' >job
        chmod +x job
        setsid kvctl lock "$PWD" --ttl "$TTL" -- ./job 2>errors & holder=$!
        until [ -s step ] && [ -s daemon ]; do sleep 0.05; done
        survivors() { for f in step daemon; do grep -qs '^State:.[^Z]' /proc/$(cat $f)/status && echo $f; done; }

        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("kvlock-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("kill $holder", 143)]
    [InlineData("kill -HUP $holder", 129)]
    [InlineData("kill -KILL $holder", 137)]
    [InlineData("kill -KILL -- -$holder", 137)]
    [InlineData("kill -KILL $(cat guard)", 1)]
    [Sweep(QuickRows = 1)]
    public async Task Kvctl_HoweverItEnds_LeavesNoProcess(string end, int exitCode) => Assert.Equal(
        $"{exitCode}\n",
        await ShellAsync($$"""
            TTL=1h
            {{Job}}
            # The shell reports a killed job as soon as it notices, which may be before the wait.
            { {{end}}; wait $holder; code=$?; } 2>/dev/null
            echo $code
            # Only a killed kvctl leaves its lock behind; otherwise the processes end before it does.
            while [ $code = 137 ] && [ -n "$(survivors)" ]; do sleep 0.05; done
            survivors
            """));

    [Long]
    [Theory]
    [InlineData("kvctl delete \"$PWD\" >/dev/null; until [ -s errors ]; do sleep 0.05; done")]
    [InlineData("kill -STOP $holder; kvctl lock \"$PWD\" -- true")]
    public async Task Lock_WhenItIsLost_TakesAllProcessesWithIt(string loss) => Assert.Matches(
        "^1\nkvctl: lock .* was lost, and the command was ended: (its key has|no renewal) .*\n$",
        await ShellAsync(
            $"TTL=6s\n{Job}{loss}\nsurvivors; kill -CONT $holder 2>/dev/null; wait $holder; echo $?; cat errors"));

    /// <summary>kvctl is stopped and renews nothing. Only a clock that counts the sleep reaches the deadline.</summary>
    [Fact]
    [Sweep]
    public async Task Lock_ThatExpiresWhileTheMachineSleeps_TakesAllProcessesWithIt()
    {
        OptionalTool.Require((await Faults.ShortProgram.RunAsync("gcc", "-v")).ExitCode == 0, "gcc is not installed");
        string source = Path.Combine(Programs.RepositoryRoot, "tests/Kv.Cluster.Tests/Locks/asleep.c");

        Assert.Equal("running\nended\n", await ShellAsync($$"""
            gcc -shared -fPIC -o asleep.so '{{source}}' || exit
            export LD_PRELOAD=$PWD/asleep.so
            TTL=10s
            {{Job}}
            unset LD_PRELOAD
            kill -STOP $holder; touch asleep
            [ -n "$(survivors)" ] && echo running
            while [ -n "$(survivors)" ]; do sleep 0.05; done
            kill -KILL $holder; echo ended
            """));
    }

    [Fact]
    [Sweep]
    public async Task Command_StartsAsFromAShell() => Assert.Equal(
        "Linux\nplain\n127\n126\n72e9\n141\nin\nthree\n",
        await ShellAsync("""
            run() { kvctl lock "$PWD" --wait 0 --ttl 1h -- "$@"; }
            printf '#!/bin/sh\necho of this directory\n' >uname; echo 'echo plain' >script; chmod +x uname script
            run uname
            run ./script
            run no-such-program 2>/dev/null; echo $?
            run "$PWD" 2>/dev/null; echo $?
            run printf %s $'r\xe9' | od -An -tx1 | tr -d ' '
            run bash -c 'yes | true; echo ${PIPESTATUS[0]}'
            echo in | run sh -c 'cat; echo three >&3' 3>&1
            """));

    [Theory]
    [InlineData("kill -USR1 $holder")]
    [InlineData("kill -USR1 -- -$holder")]
    [Sweep]
    public async Task Signal_ReachesTheCommandOnce_WhichDecidesWhatFollows(string signal) => Assert.Equal(
        "9 USR1 USR2\n",
        await ShellAsync($$"""
            setsid kvctl lock "$PWD" --ttl 1h -- bash -c 'trap "echo USR1 >>got" USR1
              trap "echo USR2 >>got; exit 9" USR2; echo $PPID >guard; while :; do sleep 0.05; done' 2>/dev/null &
            holder=$!
            until [ -s guard ] && [ $(cat /proc/$(cat guard)/task/*/children | wc -w) = 2 ]; do sleep 0.05; done
            {{signal}}
            until [ -s got ]; do sleep 0.05; done
            sleep 0.3; kill -USR2 $holder; wait $holder; echo $? $(cat got)
            """));

    [Fact]
    public async Task Argument_ThatIsNotUtf8_IsRejected() => Assert.Matches(
        "not UTF-8.*0x72e9.*\n2\n3\n$",
        await ShellAsync("kvctl put $'r\\xe9' one 2>&1; echo $?; kvctl get $'r\\xef\\xbf\\xbd' 2>/dev/null; echo $?"));

    private async Task<string> ShellAsync(string script)
    {
        ProcessStartInfo start = OwnSession.Of("bash", ["-c", script]);
        start.WorkingDirectory = _folder;
        start.Environment["PATH"] = $"{Path.GetDirectoryName(Programs.KvCtl)}:{start.Environment["PATH"]}";
        start.Environment["KVCTL_SEEDS"] = string.Join(',', stores.Cluster.Seeds);
        return (await OwnProcess.RunAsync(start)).Output;
    }
}
