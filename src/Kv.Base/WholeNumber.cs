using System.Globalization;

namespace Kv.Base;

/// <summary>Reads a whole number as people and spreadsheets write it.</summary>
public static class WholeNumber
{
    /// <summary>Takes 105, -105 and 105.0, also between spaces. Null = the text is no such number of 64 bits.</summary>
    public static long? Parse(ReadOnlySpan<char> text)
    {
        text = text.Trim();
        int point = text.IndexOf('.');

        // In many countries, 105.000 is 105000.
        if (point >= 0 && text[(point + 1)..] is "0" or "00")
        {
            text = text[..point];
        }

        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number
            : null;
    }
}
