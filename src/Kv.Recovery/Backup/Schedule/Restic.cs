using System.Diagnostics;
using Kv.Os;

namespace Kv.Ctl.Backup.Schedule;

/// <summary>Runs restic with the user's variables. Its messages and its password prompt go to the user.</summary>
internal sealed class Restic
{
    private const string Repository = "RESTIC_REPOSITORY";
    private const string RepositoryFile = "RESTIC_REPOSITORY_FILE";
    private const string PasswordFile = "RESTIC_PASSWORD_FILE";

    /// <summary>An upload runs in another directory than the one that the user's relative paths start at.</summary>
    private static readonly string[] PathVariables =
    [
        RepositoryFile, PasswordFile, "RESTIC_CACHE_DIR", "RESTIC_CACERT", "RESTIC_TLS_CLIENT_CERT", "TMPDIR",
        "AWS_SHARED_CREDENTIALS_FILE", "GOOGLE_APPLICATION_CREDENTIALS", "RCLONE_CONFIG",
    ];

    private readonly string _program;
    private readonly Func<string, string?> _variable;

    /// <exception cref="RecoveryException">Restic is not installed.</exception>
    public Restic(Func<string, string?> variable)
    {
        _variable = variable;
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
    public async Task<string> RunAsync(
        IReadOnlyList<string> arguments, string? folder, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(_program, arguments)
        {
            WorkingDirectory = folder ?? "",
            UseShellExecute = false,
            RedirectStandardOutput = true,
        };
        MakePathsAbsolute(start.Environment);
        using Process process = Process.Start(start)!;
        await using CancellationTokenRegistration killing = cancellationToken.Register(process.Kill);
        string output = await process.StandardOutput.ReadToEndAsync(cancellationToken);
        await process.WaitForExitAsync(cancellationToken);
        return process.ExitCode == 0 ? output : throw new ResticException(
            process.ExitCode, $"'restic {arguments[0]}' has failed with exit code {process.ExitCode}; see its message");
    }

    /// <summary>Other repositories begin with their kind, as in s3:host/bucket.</summary>
    private static string WithAbsolutePath(string repository)
    {
        const string Local = "local:";
        if (repository.StartsWith(Local, StringComparison.Ordinal))
        {
            return Local + Path.GetFullPath(repository[Local.Length..]);
        }

        // The colon may also be that of a drive.
        bool hasKind =
            repository.Split('/')[0].Contains(':', StringComparison.Ordinal) && !Path.IsPathRooted(repository);
        return hasKind ? repository : Path.GetFullPath(repository);
    }

    private void MakePathsAbsolute(IDictionary<string, string?> environment)
    {
        foreach (string name in PathVariables)
        {
            if (_variable(name) is { Length: > 0 } path)
            {
                environment[name] = Path.GetFullPath(path);
            }
        }

        if (_variable(Repository) is { Length: > 0 } repository)
        {
            environment[Repository] = WithAbsolutePath(repository);
        }
    }
}
