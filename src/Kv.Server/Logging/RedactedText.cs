using System.Collections.Frozen;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>The text of an event without user data: numbers and ids stay, and text only where it is listed.</summary>
internal static partial class RedactedText
{
    /// <summary>
    /// Leader transfers, orders, an inconsistent directory, a corrupt raft log, and a repair or snapshot that has to
    /// wait. Other causes in a store can quote a key, as RocksDB does for a corrupt table.
    /// </summary>
    private static readonly FrozenSet<int> SafeEvents = [2004, 2009, 2012, 2013, 2018, 2019, 2021, 2108];

    /// <summary>Sources whose causes are about connections, files and settings.</summary>
    private static readonly FrozenSet<string> SafeSources =
        ["access", "founding", "join", "peers", "server", "transport"];

    private static readonly FrozenSet<string> SafeNames =
    [
        "Address", "Call", "Caller", "Decision", "File", "Founders", "Lane", "Loop", "Order", "Port", "Start", "State",
        "Setting", "Timing", "Variable", "What",
    ];

    public static string Of(
        string source, LogLevel level, EventId id, IEnumerable<KeyValuePair<string, object?>> values)
    {
        // A fatal error can come from anywhere.
        bool hasSafeCause = SafeEvents.Contains(id.Id) || (SafeSources.Contains(source) && level < LogLevel.Critical);

        object? Find(string name) =>
            values.FirstOrDefault(one => one.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;

        return Placeholder().Replace(Find("{OriginalFormat}") as string ?? "", match =>
        {
            string name = match.Groups["name"].Value;
            object? value = Find(name);
            if (name == "Outcome" && value is string outcome)
            {
                return outcome is "done" or "no response" ? outcome : "failed";
            }

            return value is ValueType || SafeNames.Contains(name) || (hasSafeCause && name is "Why" or "Reason")
                ? Convert.ToString(value, CultureInfo.InvariantCulture) ?? ""
                : "…";
        });
    }

    [GeneratedRegex(@"\{(?<name>\w+)[^}]*\}")]
    private static partial Regex Placeholder();
}
