using Kv.Cluster.Tests.Faults;

namespace Kv.Cluster.Tests.Backups;

/// <summary>Backups where syncs and locks differ from those of a local disk on Linux.</summary>
[Long]
public sealed class BackupVolumeTests
{
    [Theory]
    [InlineData("fdatasync:error=EOPNOTSUPP", 0)]
    [InlineData("fdatasync:error=EIO", 1)]
    [InlineData("fdatasync,fsync:error=EOPNOTSUPP", 1)]
    [InlineData("flock:error=ENOLCK", 0)]
    public async Task Backup_SystemCallFails_SucceedsOnlyIfItsFilesAreSynced(string fault, int exitCode)
    {
        OptionalTool.Require(SyscallFaults.Missing is null, SyscallFaults.Missing ?? "");
        await using BackupLab lab = await BackupLab.StartAsync();

        string said = await ScheduledBackupTests.BashAsync(lab.Cluster, lab[""], $"""
            set +e
            strace -f -qq -o /dev/null -e inject={fault} kvctl backup rotate b >/dev/null
            echo $?
            """);

        Assert.Equal($"{exitCode}\n", said);
    }

    /// <summary>The framework reports a held lock differently on each system.</summary>
    [Fact]
    public async Task Rotate_WithoutTheFrameworksFileLocks_WaitsForAnotherRun()
    {
        await using BackupLab lab = await BackupLab.StartAsync();

        await ScheduledBackupTests.BashAsync(lab.Cluster, lab[""], """
            mkdir b
            exec 8>b/.lock
            flock 8
            DOTNET_SYSTEM_IO_DISABLEFILELOCKING=1 kvctl backup rotate b &>log 8>&- &
            until [ -s log ]; do sleep 0.1; done
            grep 'waiting for another run' log
            [ -z "$(ls b)" ]
            exec 8>&-
            wait $!
            """);
    }
}
