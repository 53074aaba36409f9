using System.Diagnostics;
using System.Globalization;
using System.Text;
using Kv.Base;
using Kv.Os;
using Microsoft.Win32.SafeHandles;

namespace Kv.Ctl.Playground;

/// <summary>
/// One kvserver process on this machine, with its data folder, addresses and log file. Ctrl-C at the terminal reaches
/// only the program that has started it, which then stops it in order. Where there are signals, it outlives that
/// program.
/// </summary>
internal sealed class LocalStoreProcess : IDisposable
{
    private const int LogTailBytes = 16 * 1024;

    private readonly string _program;
    private readonly IReadOnlyList<string> _extraArguments;
    private Process? _process;
    private long _logStart;

    public LocalStoreProcess(
        string name, string folder, LocalStoreAddresses addresses, string program, IReadOnlyList<string> extraArguments)
    {
        Name = name;
        DataFolder = Path.Combine(folder, name);
        LogPath = Path.Combine(folder, name + ".log");
        ProcessIdPath = Path.Combine(folder, name + ".pid");
        Addresses = addresses;
        _program = program;
        _extraArguments = extraArguments;
    }

    /// <summary>"store1" and so on: the name of its folder; its id is given by the cluster.</summary>
    public string Name { get; }

    public string DataFolder { get; }

    public string LogPath { get; }

    /// <summary>A file with the process id, there while the store runs.</summary>
    public string ProcessIdPath { get; }

    public LocalStoreAddresses Addresses { get; }

    /// <summary>Further environment variables for the process, from its next start on.</summary>
    public IDictionary<string, string> Variables { get; } = new Dictionary<string, string>(StringComparer.Ordinal);

    public int ProcessId => _process?.Id ?? 0;

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>Null while it runs or was never started.</summary>
    public int? ExitCode => _process is { HasExited: true } ended ? ended.ExitCode : null;

    public void Start()
    {
        Invariant.Require(!IsRunning);
        RequireNotRunningElsewhere();
        _process?.Dispose();
        _logStart = File.Exists(LogPath) ? new FileInfo(LogPath).Length : 0;
        ProcessStartInfo start = ProgramStart.Of(_program, Arguments());
        foreach ((string name, string value) in Variables)
        {
            start.Environment[name] = value;
        }

        _process = ThisSystem.Processes.StartLogged(start, LogPath);
        File.WriteAllText(ProcessIdPath, _process.Id.ToString(CultureInfo.InvariantCulture) + "\n");
    }

    /// <summary>Ends it at once, as a power cut or the kernel would (SIGKILL), and waits until it is gone.</summary>
    public async Task KillAsync(CancellationToken cancellationToken)
    {
        if (_process is { HasExited: false } process)
        {
            process.Kill();
            await process.WaitForExitAsync(cancellationToken);
        }

        File.Delete(ProcessIdPath);
    }

    /// <summary>Asks it to stop in order (SIGTERM).</summary>
    public void Terminate()
    {
        if (_process is { HasExited: false } process)
        {
            ThisSystem.Processes.RequestStop(process);
        }
    }

    /// <summary>Waits until it has stopped; false when <paramref name="timeout"/> comes first.</summary>
    public async Task<bool> WaitAsync(TimeSpan timeout)
    {
        if (_process is not { } process)
        {
            return true;
        }

        using var limit = new CancellationTokenSource(timeout);
        try
        {
            await process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            return false;
        }

        File.Delete(ProcessIdPath);
        return true;
    }

    public Task WaitForExitAsync(CancellationToken cancellationToken) =>
        _process?.WaitForExitAsync(cancellationToken) ?? Task.CompletedTask;

    /// <summary>The last line that it logged since it was started; empty when there is none.</summary>
    public string LastLogLine() => LogLines(LogTailBytes).LastOrDefault(line => line.Trim().Length > 0)?.Trim() ?? "";

    /// <summary>
    /// What it logged since it was started, at most the last <paramref name="bytesMax"/> bytes of it.
    /// </summary>
    public IReadOnlyList<string> LogLines(int bytesMax)
    {
        try
        {
            using var log = new FileStream(LogPath, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            log.Position = Math.Max(_logStart, log.Length - bytesMax);
            using var reader = new StreamReader(log);
            return reader.ReadToEnd().Split('\n');
        }
        catch (IOException)
        {
            return [];
        }
    }

    /// <summary>Lets go of the process without ending it.</summary>
    public void Dispose() => _process?.Dispose();

    private string[] Arguments() =>
        [
            "--data", DataFolder,
            "--listen-client", Addresses.Client,
            "--listen-peer", Addresses.Peer,
            "--listen-http", Addresses.Http,
            "--wait-init",
            .. ThisSystem.Processes.HasSignals ? [] : (string[])["--supervised"],
            .. _extraArguments,
        ];

    private void RequireNotRunningElsewhere()
    {
        if (!File.Exists(ProcessIdPath)
            || !int.TryParse(File.ReadAllText(ProcessIdPath).Trim(), CultureInfo.InvariantCulture, out int processId))
        {
            return;
        }

        // The id may be another program's by now. Its command line tells, or else the lock of the directory.
        bool isRunning = ThisSystem.Processes.ReadCommandLine(processId) is { } line
            ? Encoding.UTF8.GetString(line).Contains(DataFolder, StringComparison.Ordinal)
            : IsLocked(Path.Combine(DataFolder, "LOCK"));
        if (isRunning)
        {
            string how = ThisSystem.Processes.HasSignals ? $"kill {processId}" : "end its playground";
            throw new LocalClusterException(
                $"{Name} in {DataFolder} runs already as process {processId}; stop it first: {how}");
        }
    }

    private static bool IsLocked(string path)
    {
        SystemError? error = ThisSystem.Files.Open(path, OpenMode.Read, out SafeFileHandle file);
        using (file)
        {
            return error is null && ThisSystem.Files.TryLock(file, isExclusive: false) is not null;
        }
    }
}
