using System.Collections.Frozen;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>The text of an event without user data: numbers and ids stay, and text only where it is listed.</summary>
internal static partial class RedactedText
{
    private const int LeaderTransferred = 2004;
    private const int OrderAccepted = 2012;

    private static readonly FrozenSet<string> SafeNames =
    [
        "Address", "Call", "Caller", "Decision", "File", "Founders", "Lane", "Loop", "Order", "Port", "Start", "State",
        "Timing",
    ];

    public static string Of(EventId id, IEnumerable<KeyValuePair<string, object?>> values)
    {
        object? Find(string name) =>
            values.FirstOrDefault(one => one.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;

        return Placeholder().Replace(Find("{OriginalFormat}") as string ?? "", match =>
        {
            string name = match.Groups["name"].Value;
            object? value = Find(name);
            return value is ValueType || SafeNames.Contains(name) || id.Id is LeaderTransferred or OrderAccepted
                ? Convert.ToString(value, CultureInfo.InvariantCulture) ?? ""
                : "…";
        });
    }

    [GeneratedRegex(@"\{(?<name>\w+)[^}]*\}")]
    private static partial Regex Placeholder();
}
