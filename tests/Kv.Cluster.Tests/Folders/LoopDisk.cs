// Owns a small file system in a file, mounted for one store, and the power cuts of that disk. A cut leaves what
// had reached the disk at one moment: journal and pages that the kernel had not written yet are gone.
using System.Globalization;
using Kv.Cluster.Tests.Faults;

namespace Kv.Cluster.Tests.Folders;

internal sealed class LoopDisk : IAsyncDisposable
{
    private const int CopiesMax = 200;

    private readonly string _images;
    private readonly string _folder;
    private string _image;
    private int _cuts;

    private LoopDisk(string images, string folder)
    {
        _images = images;
        _folder = folder;
        _image = Path.Combine(images, "0.img");
    }

    /// <summary>
    /// In memory where that can be: the test is about what a file system keeps, not about a disk's speed.
    /// </summary>
    public static string NewFolder() => Directory.CreateDirectory(Path.Combine(
        Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath(), "kvdisk-" + Guid.NewGuid().ToString("N")))
        .FullName;

    /// <summary>Makes and mounts it. Skips the test where that may not be done.</summary>
    public static async Task<LoopDisk> MountAsync(string images, string folder, int mebi, string kind = "ext4")
    {
        Assert.SkipUnless(Environment.UserName == "root", "mounting an image of a disk needs root");
        Directory.CreateDirectory(folder);
        Directory.CreateDirectory(images);
        var disk = new LoopDisk(images, folder);
        await using (FileStream file = File.Create(disk._image))
        {
            file.SetLength((long)mebi << 20);
        }

        (int exitCode, string errors) = await ShortProgram.RunAsync($"mkfs.{kind}", "-q", disk._image);
        Assert.SkipWhen(exitCode != 0, $"a file system of kind {kind} cannot be made here: {errors}");
        (exitCode, errors) = await disk.MountAsync();
        Assert.SkipWhen(exitCode != 0, $"an image of a disk cannot be mounted here: {errors}");
        return disk;
    }

    /// <summary>
    /// Takes the image of this moment. Whoever writes there is stopped; the kernel is not, so a copy during which it
    /// wrote something is of no moment, and is made again.
    /// </summary>
    public async Task FreezeAsync()
    {
        string next = Path.Combine(_images, string.Create(CultureInfo.InvariantCulture, $"{++_cuts}.img"));
        for (int i = 0; i < CopiesMax; i++)
        {
            string before = Writes();
            (int exitCode, string errors) = await ShortProgram.RunAsync("cp", "--sparse=always", _image, next);
            Assert.True(exitCode == 0, errors);
            if (before == Writes())
            {
                return;
            }
        }

        Assert.Fail($"the kernel writes to {_folder} all the time");
    }

    /// <summary>Puts the newest image in the place of the disk. Nobody has a file open there.</summary>
    public async Task CutAsync()
    {
        (int exitCode, string errors) = await ShortProgram.RunAsync("umount", _folder);
        Assert.True(exitCode == 0, errors);
        File.Delete(_image);
        _image = Path.Combine(_images, string.Create(CultureInfo.InvariantCulture, $"{_cuts}.img"));
        (exitCode, errors) = await MountAsync();
        Assert.True(exitCode == 0, errors);
    }

    /// <summary>Lazily: a process that still has a file open there does not hold the folder.</summary>
    public async ValueTask DisposeAsync()
    {
        await ShortProgram.RunAsync("umount", "-l", _folder);
        Directory.Delete(_images, recursive: true);
    }

    private Task<(int ExitCode, string Errors)> MountAsync() =>
        ShortProgram.RunAsync("mount", "-o", "loop", _image, _folder);

    /// <summary>Writes that the device has completed, and those under way.</summary>
    private string Writes()
    {
        string device = File.ReadLines("/proc/mounts").Select(static line => line.Split(' ')).Last(
            fields => fields[1] == _folder)[0];
        string[] numbers = File.ReadAllText($"/sys/block/{Path.GetFileName(device)}/stat").Split(
            ' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return $"{numbers[4]} {numbers[6]} {numbers[8]}";
    }
}
