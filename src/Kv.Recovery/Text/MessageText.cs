namespace Kv.Recovery.Text;

internal static class MessageText
{
    /// <summary>The text with line ends and other control characters turned into blanks.</summary>
    public static string OneLine(string text) =>
        string.Create(text.Length, text, static (line, source) =>
        {
            for (int i = 0; i < source.Length; i++)
            {
                line[i] = char.IsControl(source[i]) ? ' ' : source[i];
            }
        });
}
