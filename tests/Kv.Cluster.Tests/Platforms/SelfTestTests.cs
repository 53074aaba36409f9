using System.Diagnostics;
using Kv.Cluster.Tests.Faults;

namespace Kv.Cluster.Tests.Platforms;

public sealed class SelfTestTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task SoundMachine_Passes_WhateverTheSettingsSay_AndLeavesTheDirectoryAsItWas()
    {
        File.WriteAllText(_folder["mine"], "kept");
        string[] example = Packages.FirstTenMinutesTests.Blocks("docs/reference/platforms.md", "bash")[0].Split(' ');
        var start = new ProcessStartInfo(Programs.KvServer, [.. example[1..^1], _folder.Path]);
        start.Environment["KV_CLUSTER_FOUNDING"] = "wait";

        (int exitCode, string report) = await OwnProcess.RunAsync(start);

        Assert.True(exitCode == 0, report);
        Assert.Matches("ok +store +100 acknowledged writes have survived a kill\n", report);
        Assert.Contains("\n13 passed, 0 failed;", report);
        Assert.Equal([_folder["mine"]], Directory.GetFileSystemEntries(_folder.Path));
    }

    [Fact]
    [Sweep]
    public async Task FailingSyncs_AreReportedWithTheirCause()
    {
        OptionalTool.Require(SyscallFaults.Missing is null, SyscallFaults.Missing);

        (int exitCode, string report) = await OwnProcess.RunAsync(new ProcessStartInfo(
            "strace",
            [
                "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync", "-e",
                "inject=fdatasync:error=EIO", Programs.KvServer, "--self-test", _folder.Path,
            ]));

        Assert.Equal(4, exitCode);
        Assert.Matches("FAILED +sync .*EIO", report);
        Assert.Matches("FAILED +store +the store does not start: .*(EIO|Input/output)", report);
        Assert.Matches("ok +lock ", report);
    }

    [Fact]
    [Sweep]
    public async Task FileSystemWithoutHardLinks_Passes_AndIsNamed()
    {
        OptionalTool.Require(SyscallFaults.Missing is null, SyscallFaults.Missing);

        (int exitCode, string report) = await OwnProcess.RunAsync(new ProcessStartInfo(
            "strace",
            [
                "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e", "trace=?link,linkat", "-e",
                "inject=?link,linkat:error=EPERM", Programs.KvServer, "--self-test", _folder.Path,
            ]));

        Assert.True(exitCode == 0, report);
        Assert.Matches("ok +snapshot .*no hard links", report);
    }

    [Fact]
    [Sweep]
    public async Task MissingDirectory_Fails_AndIsNotCreated()
    {
        (int exitCode, string report) =
            await OwnProcess.RunAsync(new ProcessStartInfo(Programs.KvServer, ["--self-test", _folder["absent"]]));

        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
        Assert.Equal(4, exitCode);
        Assert.Matches("FAILED +directory .*is not an existing directory\n5 passed, 1 failed", report);
    }

    [Fact]
    [Sweep]
    public async Task Interrupted_RemovesItsFiles()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using Process test = TestScope.Start(
            new ProcessStartInfo(Programs.KvServer, ["--self-test", _folder.Path]) { RedirectStandardOutput = true });
        while (await test.StandardOutput.ReadLineAsync(token) is { } line && !line.Contains(" directory "))
        {
        }

        Os.UnixSignal.Send(test.Id, Os.UnixSignal.Terminate);
        await test.WaitForExitAsync(token);

        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
    }
}
