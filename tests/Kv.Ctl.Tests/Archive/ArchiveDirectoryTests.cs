using Kv.Base;
using Kv.Recovery.Archive;
using Kv.Testing.Files;

namespace Kv.Ctl.Tests.Archive;

public sealed class ArchiveDirectoryTests
{
    /// <summary>A torn head names the files that are there, so some that came back would leave a gap.</summary>
    [Fact]
    [Seeded]
    public void RemovedSteps_StayRemoved_WhenAPowerCutTearsTheNextHead()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        var timeline = new TimelineId(Number: 1, Archive: 7);
        for (int round = 0; round < 100; round++)
        {
            var files = new MemoryFileSystem();
            files.CreateDirectory("/backups");
            var directory = new ArchiveDirectory(files, files, "/backups");
            _ = directory.Lock();
            for (int step = 1; step <= 8; step++)
            {
                files.Open(directory.PathOf(new StepName(timeline, step, step)), create: true).Dispose();
            }

            directory.RemoveBefore(timeline, step: 7);
            directory.Confirm(timeline, step: 8, DateTimeOffset.UnixEpoch);
            files.Crash(random);

            Assert.Equal([7L, 8L], directory.ListSteps().Select(static name => name.First));
        }
    }
}
