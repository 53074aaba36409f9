namespace Kv.Recovery.Backup.Schedule;

/// <summary>Keeps the meaning of the user's relative paths for a restic that runs in another directory.</summary>
internal static class ResticVariables
{
    public const string Repository = "RESTIC_REPOSITORY";
    public const string RepositoryFile = "RESTIC_REPOSITORY_FILE";
    public const string PasswordFile = "RESTIC_PASSWORD_FILE";

    private const string PasswordCommand = "RESTIC_PASSWORD_COMMAND";
    private const string StartDirectory = "KVCTL_START_DIRECTORY";
    private const string Shell = "/bin/sh";

    private static readonly string[] PathVariables =
    [
        RepositoryFile, PasswordFile, "RESTIC_CACHE_DIR", "RESTIC_CACERT", "RESTIC_TLS_CLIENT_CERT", "TMPDIR",
        "AWS_SHARED_CREDENTIALS_FILE", "GOOGLE_APPLICATION_CREDENTIALS", "RCLONE_CONFIG",
    ];

    public static void MakePathsAbsolute(Func<string, string?> variable, IDictionary<string, string?> environment)
    {
        foreach (string name in PathVariables)
        {
            if (variable(name) is { Length: > 0 } path)
            {
                environment[name] = Path.GetFullPath(path);
            }
        }

        if (variable(Repository) is { Length: > 0 } repository)
        {
            environment[Repository] = WithAbsolutePath(repository);
        }
        else if (variable(RepositoryFile) is { } file && File.Exists(file))
        {
            // Only a path moves into the environment: a URL may hold a password.
            string named = File.ReadAllText(file).Trim();
            if (named.Length > 0 && WithAbsolutePath(named) != named)
            {
                environment[Repository] = WithAbsolutePath(named);
                environment.Remove(RepositoryFile);
            }
        }

        if (variable(PasswordCommand) is { Length: > 0 } command && File.Exists(Shell))
        {
            // Restic still splits the command into words. After runuser, the directory may be closed to this user.
            environment[StartDirectory] = Environment.CurrentDirectory;
            environment[PasswordCommand] = $"""{Shell} -c 'cd "${StartDirectory}" 2>&-; exec "$@"' sh {command}""";
        }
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
}
