using System.Text.RegularExpressions;

namespace Kv.Os;

/// <summary>Reads a path from a setting, where no shell has expanded it.</summary>
public static partial class TypedPath
{
    /// <summary>
    /// Removes surrounding quotes, expands a leading <c>~</c> or variable, and reads the backslashes of a relative path
    /// as separators. A path that exists as it is written stays unchanged, because it may hold data.
    /// </summary>
    /// <param name="text">The setting's value.</param>
    /// <param name="baseFolder">Where a relative path starts.</param>
    /// <exception cref="FormatException">The message names the kind of path that is needed.</exception>
    public static string Expand(string text, string baseFolder)
    {
        if (text.Contains('\0'))
        {
            throw new FormatException("a path without a NUL character");
        }

        if (Path.Exists(Path.Combine(baseFolder, text)))
        {
            return text;
        }

        string path = text is ['"', _, .., '"'] or ['\'', _, .., '\''] ? text[1..^1] : text;
        if (Path.IsPathFullyQualified(path))
        {
            return path;
        }

        if (Path.DirectorySeparatorChar == '/' && WindowsRoot().IsMatch(path))
        {
            throw new FormatException("a path of this system, which has no drive letters or network shares");
        }

        path = path.Replace('\\', Path.DirectorySeparatorChar);
        if (path is "~" or ['~', '/' or '\\', ..])
        {
            return Home() + path[1..];
        }

        if (path.StartsWith('~'))
        {
            throw new FormatException("a full path, or one that starts with ~/ for the home directory of this user");
        }

        Match variable = LeadingVariable().Match(path);
        return variable.Success ? ValueOf(variable.Groups["name"].Value) + path[variable.Length..] : path;
    }

    private static string Home()
    {
        string home =
            Environment.GetFolderPath(
                Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);

        // .NET returns the root for a user without a home directory.
        return home is "" or "/" ? throw new FormatException("a full path, since this user has no home directory")
            : home;
    }

    private static string ValueOf(string name)
    {
        if (Environment.GetEnvironmentVariable(name) is { Length: > 0 } value)
        {
            return value;
        }

        return name is "HOME" or "USERPROFILE"
            ? Home()
            : throw new FormatException($"a path without the variable {name}, which is not set");
    }

    [GeneratedRegex(@"^([A-Za-z]:[\\/]|\\\\)", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex WindowsRoot();

    [GeneratedRegex(
        @"^(%(?<name>\w+)%|\$\{(?<name>\w+)\}|\$\((?<name>\w+)\)|\$(env:)?(?<name>\w+))",
        RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex LeadingVariable();
}
