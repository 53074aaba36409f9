namespace Kv.Ctl.Text;

/// <summary>Words of a command that kvctl advises its user to run.</summary>
internal static class ShellWords
{
    /// <summary>The word as a POSIX shell reads it back.</summary>
    public static string Quote(string word) =>
        word.All(static letter => char.IsAsciiLetterOrDigit(letter) || "/._-:,".Contains(letter))
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
