using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Ctl.Text;

/// <summary>Sizes as people type them, and as kvctl prints them.</summary>
internal static partial class SizeText
{
    /// <exception cref="FormatException">It is no size from 1 byte to 8 EiB.</exception>
    public static long Parse(string text)
    {
        Match size = Size().Match(text.Trim().ToUpperInvariant());
        double bytes = 0;
        if (size.Success)
        {
            int power = " KMGTP".IndexOf(size.Groups["unit"].Value, StringComparison.Ordinal);
            double unit = Math.Pow(size.Groups["binary"].Success ? 1024 : 1000, power);
            bytes = Math.Round(double.Parse(size.Groups["number"].Value, CultureInfo.InvariantCulture) * unit);
        }

        return bytes is >= 1 and < long.MaxValue
            ? (long)bytes
            : throw new FormatException($"'{text}' is no size above zero, such as 500MiB, 1.5GiB or 2TB");
    }

    [GeneratedRegex(@"^(?<number>[0-9]+(\.[0-9]+)?) ?((?<unit>[KMGTP])(?<binary>I)?B|B)?$")]
    private static partial Regex Size();
}
