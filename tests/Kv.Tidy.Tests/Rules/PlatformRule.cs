using System.Text.RegularExpressions;

namespace Kv.Tidy.Tests.Rules;

/// <summary>Only Kv.Os tests the platform or calls a system's library.</summary>
public static partial class PlatformRule
{
    /// <summary>The guard of <c>kvctl lock</c> exists only on Linux.</summary>
    private const string LockGuard = "src/Kv.Ctl/Locking/Posix.cs";

    public static IEnumerable<Finding> Check(SourceFile file)
    {
        if (!file.IsProduct || file.Path.StartsWith("src/Kv.Os/", StringComparison.Ordinal) || file.Path == LockGuard)
        {
            return [];
        }

        return PlatformUse().Matches(file.Text).Select(use => file.At(
            file.Text.AsSpan(0, use.Index).Count('\n') + 1, "platform", $"'{use.Value}' belongs in Kv.Os"));
    }

    [GeneratedRegex(
        @"OperatingSystem\.Is\w+|RuntimeInformation\.\w+|(Library|Dll)Import\(""\w+|UnixFileMode\b"
        + "|Set(Raw)?SocketOption")]
    private static partial Regex PlatformUse();
}
