using System.Globalization;

namespace Kv.Base;

/// <summary>
/// The one grammar of durations and sizes, for settings and command lines: a number and a unit, such as <c>2m</c>,
/// <c>2 min</c> or <c>1.5GiB</c>. Null = the text is none, or does not fit into 64 bits.
/// </summary>
public static class UnitText
{
    /// <param name="text">With ms, s, m, min, h or d.</param>
    /// <param name="bareUnit">The unit of a number without one; empty = it needs one.</param>
    public static long? Milliseconds(string text, string bareUnit) => Parse(text, bareUnit, static unit => unit switch
    {
        "ms" => 1,
        "s" => 1_000,
        "m" or "min" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => null,
    });

    /// <summary>Takes B, KiB to PiB, and the decimal KB to PB, in any case.</summary>
    public static long? Bytes(string text) => Parse(text.ToUpperInvariant(), "B", static unit => unit switch
    {
        "B" => 1,
        [var prefix, .. var rest] when rest is "B" or "IB" && " KMGTP".IndexOf(prefix) is > 0 and int power =>
            (long)Math.Pow(rest == "B" ? 1_000 : 1_024, power),
        _ => null,
    });

    private static long? Parse(string text, string bareUnit, Func<string, long?> factorOf)
    {
        text = text.Trim();
        int unitStart = text.AsSpan().LastIndexOfAnyInRange('0', '9') + 1;
        string number = text[..unitStart];
        return factorOf(unitStart == text.Length ? bareUnit : text[unitStart..].TrimStart()) switch
        {
            // The smallest unit has no fractions, so 500.000 is not silently taken for 500.
            1 => WholeNumber.Parse(number) is >= 0 and long whole ? whole : null,
            long factor when decimal.TryParse(
                    number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal value)
                && value <= long.MaxValue / factor => (long)Math.Ceiling(value * factor),
            _ => null,
        };
    }
}
