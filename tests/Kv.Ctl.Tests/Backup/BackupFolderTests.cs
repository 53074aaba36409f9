using System.Buffers;
using Kv.Base;
using Kv.Client;
using Kv.Recovery;
using Kv.Recovery.Backup;
using Kv.Testing.Files;

namespace Kv.Ctl.Tests.Backup;

public sealed class BackupFolderTests
{
    private const string Folder = "/backup";

    [Fact]
    [Seeded]
    public void Backup_WrittenAndRead_IsTheSame()
    {
        var files = new MemoryFileSystem();
        var sample = new SampleBackup(TestVariables.Seed(), rowCount: 3_000);

        sample.Write(files, Folder);

        sample.IsIn(files, Folder);
        Assert.DoesNotContain(files.ListFiles(Folder), name => name.EndsWith(".part", StringComparison.Ordinal));
    }

    /// <summary>Wherever the power goes, the folder says that it is not finished, or has all of it.</summary>
    [Fact]
    [Seeded]
    public void Backup_PowerCutAnywhere_IsWholeOrNotFinished()
    {
        ulong seed = TestVariables.Seed();
        var random = new DeterministicRandom(seed);
        var sample = new SampleBackup(seed, rowCount: 700);
        var unharmed = new MemoryFileSystem();
        sample.Write(unharmed, Folder);
        int whole = 0;
        for (long cut = 1; cut <= unharmed.MutationCount; cut++)
        {
            var files = new MemoryFileSystem { PowerCutAtMutation = cut };
            Assert.ThrowsAny<Exception>(() => sample.Write(files, Folder));
            files.PowerCutAtMutation = null;
            files.Crash(random);
            if (files.DirectoryExists(Folder) && files.FileExists(Folder + "/manifest.json"))
            {
                whole++;
                sample.IsIn(files, Folder);
                continue;
            }

            RecoveryException unfinished = Assert.Throws<RecoveryException>(() => FinishedBackup.Open(files, Folder));
            Assert.Equal(1, CtlFailures.Explain(unfinished).ExitCode);
            sample.Write(files, Folder);
            sample.IsIn(files, Folder);
        }

        Assert.InRange(whole, 1, (int)unharmed.MutationCount / 2);
    }

    [Fact]
    [Seeded]
    public void Row_CutAnywhere_IsMalformed()
    {
        foreach (KvViewRow row in new SampleBackup(TestVariables.Seed(), rowCount: 100).Rows)
        {
            var bytes = new ArrayBufferWriter<byte>();
            RowCodec.Write(bytes, row);
            for (int length = 0; length < bytes.WrittenCount; length++)
            {
                int offset = 0;
                byte[] cut = bytes.WrittenSpan[..length].ToArray();
                Assert.Throws<MalformedDataException>(() => RowCodec.Read(cut, ref offset));
            }
        }
    }

    [Fact]
    public void Region_GivenAForeignRow_RefusesIt()
    {
        var files = new MemoryFileSystem();
        var sample = new SampleBackup(seed: 1, rowCount: 10);
        using var writer = BackupWriter.Begin(files, Folder, sample.Manifest);
        using RegionFileWriter region = writer.Open(new BackupRegion
        {
            Number = 1,
            Start = [10],
            End = [20],
            Revision = 5,
            Time = default,
        });
        region.Add(Row(12, revision: 5));

        foreach (KvViewRow row in (KvViewRow[])[Row(12), Row(11), Row(20), Row(13, revision: 6)])
        {
            Assert.Throws<MalformedDataException>(() => region.Add(row));
        }

        static KvViewRow Row(byte key, ulong revision = 1) =>
            new() { Key = new[] { key }, Value = new byte[1], Revision = revision };
    }
}
