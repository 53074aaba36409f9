using System.Text.RegularExpressions;

namespace Kv.Tidy.Tests.Rules;

/// <summary>
/// No file names a home directory of one machine. The pattern is put together from parts, so that this file does not
/// break its own rule.
/// </summary>
public static class PrivacyRule
{
    private static readonly Regex MachinePath = new(
        string.Join(
            '|', @"(?<![\w.])/ho" + @"me/\w", @"(?<![\w.])/ro" + "ot/", @"(?<![\w.])/Us" + @"ers/\w",
            @"[A-Z]:\\Us" + "ers"));

    public static IEnumerable<Finding> Check(SourceFile file)
    {
        if (file.Path.EndsWith(".lock", StringComparison.Ordinal))
        {
            yield break;
        }

        for (int i = 0; i < file.Lines.Length; i++)
        {
            Match match = MachinePath.Match(file.Lines[i]);
            if (match.Success)
            {
                yield return file.At(i + 1, "machine-path", $"'{match.Value}…' is a path of one machine");
            }
        }
    }
}
