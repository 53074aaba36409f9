using System.Diagnostics;
using Kv.Os;
using static Kv.Recovery.Backup.Schedule.ResticVariables;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>Runs restic with the user's variables. Its messages and its password prompt go to the user.</summary>
internal sealed class Restic
{
    private const string LockedText = "repository is already locked";

    private readonly string _program;
    private readonly Func<string, string?> _variable;
    private readonly TextWriter _messages;

    /// <exception cref="RecoveryException">Restic is not installed.</exception>
    public Restic(Func<string, string?> variable, TextWriter messages)
    {
        _variable = variable;
        _messages = messages;
        string path = variable("PATH") ?? "";
        _program = path.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Select(static folder => Path.GetFullPath(Path.Combine(folder, ThisSystem.Platform.ProgramFile("restic"))))
            .FirstOrDefault(File.Exists)
            ?? throw RecoveryException.Failure($"{Repository} is set, and there is no restic in {path}");
    }

    public static bool IsConfigured(Func<string, string?> variable) =>
        !string.IsNullOrEmpty(variable(Repository)) || !string.IsNullOrEmpty(variable(RepositoryFile));

    /// <summary>The password's file, if every user of this machine can read it; null otherwise.</summary>
    public string? FindOpenPassword() =>
        _variable(PasswordFile) is { } path && File.Exists(path) && ThisSystem.Files.HasModeForAllToRead(path)
            ? path
            : null;

    /// <summary>Returns restic's output.</summary>
    /// <param name="arguments">Its command first.</param>
    /// <param name="folder">Where it runs; null = here.</param>
    /// <param name="cancellationToken">Kills it. The next run removes its lock.</param>
    /// <exception cref="ResticException">It has failed, with this exit code.</exception>
    /// <exception cref="RecoveryException">The same, where its code would be mistaken for one of kvctl.</exception>
    public async Task<string> RunAsync(
        IReadOnlyList<string> arguments, string? folder, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(_program, arguments)
        {
            WorkingDirectory = folder ?? "",
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        if (folder is not null)
        {
            MakePathsAbsolute(_variable, start.Environment);
        }

        using Process process = Process.Start(start)!;
        await using CancellationTokenRegistration killing = cancellationToken.Register(process.Kill);
        Task<string> output = process.StandardOutput.ReadToEndAsync(cancellationToken);
        Task<bool> isLocked = ForwardMessagesAsync(process.StandardError, cancellationToken);
        await Task.WhenAll(output, isLocked, process.WaitForExitAsync(cancellationToken));
        if (process.ExitCode == 0)
        {
            return await output;
        }

        string message = $"'restic {arguments[0]}' has failed with exit code {process.ExitCode}; see its message";
        var failure = new ResticException(process.ExitCode, message) { IsLocked = await isLocked };
        throw failure.Status is ResticException.Crashed or ResticException.Incomplete
            ? RecoveryException.Failure(message, failure)
            : failure;
    }

    /// <summary>Returns whether restic has met a lock. Before 0.17, only its message says so.</summary>
    private async Task<bool> ForwardMessagesAsync(StreamReader source, CancellationToken cancellationToken)
    {
        // Not by lines, since the password prompt does not end its line.
        char[] buffer = new char[1024];
        string recent = "";
        bool isLocked = false;
        while (await source.ReadAsync(buffer, cancellationToken) is > 0 and int count)
        {
            string text = new(buffer, 0, count);
            await _messages.WriteAsync(text);
            await _messages.FlushAsync(cancellationToken);
            recent = recent[Math.Max(0, recent.Length - LockedText.Length)..] + text;
            isLocked |= recent.Contains(LockedText, StringComparison.Ordinal);
        }

        return isLocked;
    }
}
