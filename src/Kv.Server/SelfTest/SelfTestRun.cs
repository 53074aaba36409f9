using Kv.Engine.Files;
using Kv.Engine.RocksDb;
using Kv.Os;
using static System.FormattableString;

namespace Kv.Server.SelfTest;

/// <summary>
/// <c>kvserver --self-test</c>: checks what a store relies on, and prints a line for each check. It works in a new
/// subdirectory, which it removes, and connects only to its own ports on the loopback address.
/// </summary>
internal sealed class SelfTestRun(IFileSystem files, TextWriter report, CancellationToken stop)
{
    private const double Mebibyte = 1 << 20;

    private int _passed;
    private int _failed;

    /// <summary>Returns the exit code.</summary>
    public async Task<int> RunAsync(string directory)
    {
        string folder = Path.Combine(Path.GetFullPath(directory), $"self-test-{Guid.NewGuid().ToString("N")[..8]}");
        await report.WriteLineAsync($"kvserver {ProductVersion.Current} on {ThisSystem.Description}");
        await CheckAsync("limits", DescribeLimits);
        await CheckAsync("clock", MachineChecks.CheckClock);
        await CheckAsync("rocksdb", LoadRocksDb);
        await CheckAsync("refusal", MachineChecks.CheckRefusalAsync);
        await CheckAsync("tls", MachineChecks.CheckTlsAsync);
        if (await CheckAsync("directory", () => Create(folder)))
        {
            var checks = new FileChecks(files, folder);
            await CheckAsync("files", checks.CheckContent);
            await CheckAsync("names", checks.CheckNames);
            await CheckAsync("sync", checks.TimeSyncs);
            await CheckAsync("lock", checks.CheckLock);
            await CheckAsync("snapshot", () => SnapshotCheck.Run(files, folder));
            await CheckAsync("store", new StoreCheck(files, Path.Combine(folder, "données"), stop).RunAsync);
            await RunCheckAsync("cleanup", () => Task.FromResult(Remove(folder)));
        }

        if (stop.IsCancellationRequested)
        {
            await report.WriteLineAsync("the self-test was interrupted");
            return ExitCode.Environment;
        }

        await report.WriteLineAsync(Invariant($"{_passed} passed, {_failed} failed; power failures are not tested"));
        return _failed == 0 ? ExitCode.Stopped : ExitCode.Environment;
    }

    private static string DescribeLimits()
    {
        Machine machine = ThisSystem.Machine;
        string files = machine.OpenFilesMax == int.MaxValue ? "no limit of" : Invariant($"{machine.OpenFilesMax}");
        return Invariant(
            $"{Environment.ProcessorCount} CPUs, {machine.MemoryBytes / Mebibyte:0} MiB of memory, {files} open files");
    }

    private static string LoadRocksDb()
    {
        RocksDbLibrary.EnsureLoaded();
        return RocksDbLibrary.LoadedName!;
    }

    private static string Remove(string folder)
    {
        Directory.Delete(folder, recursive: true);
        return "the test's files are removed";
    }

    private string Create(string folder)
    {
        // With a mistyped path, another disk would be tested.
        string parent = Path.GetDirectoryName(folder)!;
        SelfTestException.ThrowUnless(files.DirectoryExists(parent), $"{parent} is not an existing directory");
        files.CreateDirectory(folder);
        return Invariant($"{folder}, {files.FreeBytes(folder) / Mebibyte:0} MiB free");
    }

    private Task<bool> CheckAsync(string name, Func<string> check) => CheckAsync(name, () => Task.FromResult(check()));

    private async Task<bool> CheckAsync(string name, Func<Task<string>> check) =>
        !stop.IsCancellationRequested && await RunCheckAsync(name, check);

    /// <summary>A check returns what it has seen, or throws.</summary>
    private async Task<bool> RunCheckAsync(string name, Func<Task<string>> check)
    {
        try
        {
            await report.WriteLineAsync($"ok      {name,-10} {await check()}");
            _passed++;
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            string cause = e.InnerException is null ? e.Message : $"{e.Message} ({e.GetBaseException().Message})";
            await report.WriteLineAsync($"FAILED  {name,-10} {cause.ReplaceLineEndings(" ")}");
            _failed++;
            return false;
        }
    }
}
