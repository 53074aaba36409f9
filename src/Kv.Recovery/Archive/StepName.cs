using System.Globalization;

namespace Kv.Recovery.Archive;

/// <summary>The name of a file that holds the steps from <paramref name="First"/> to <paramref name="Last"/>.</summary>
internal readonly record struct StepName(TimelineId Timeline, long First, long Last)
{
    private const string Suffix = ".steps";

    /// <summary>Null = it is not the name of such a file.</summary>
    public static StepName? Parse(string text)
    {
        if (!text.EndsWith(Suffix, StringComparison.Ordinal)
            || text[..^Suffix.Length].Split('-') is not [var id, var first, var last]
            || TimelineId.Parse(id) is not { } timeline)
        {
            return null;
        }

        var name = new StepName(timeline, ToNumber(first), ToNumber(last));
        return name.First > 0 && name.First <= name.Last && name.ToString() == text ? name : null;
    }

    /// <summary>Whether a merge has made the other file needless.</summary>
    public bool Covers(StepName other) => Timeline == other.Timeline && First <= other.First && other.Last <= Last;

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Timeline}-{First:D10}-{Last:D10}{Suffix}");

    private static long ToNumber(string digits) =>
        long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : 0;
}
