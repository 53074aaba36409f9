using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;

namespace Kv.Embedded;

/// <summary>
/// The settings of a kvserver. They travel as environment variables, whose names ignore case as an application's
/// configuration does. The store alone checks them.
/// </summary>
internal sealed partial class StoreSettings
{
    private readonly Dictionary<string, (string Value, string Source)> _settings = new(StringComparer.Ordinal);

    public IEnumerable<(string Variable, string Value)> Variables =>
        _settings.Select(static setting => (setting.Key, setting.Value.Value));

    /// <summary>The value of a list or of one setting. An object of names and values is a list of name=value.</summary>
    public static string? TextOf(IConfigurationSection section)
    {
        if (!string.IsNullOrEmpty(section.Value))
        {
            return section.Value.Trim();
        }

        string[] items =
        [
            .. section.GetChildren().Select(static item => IsIndex(item) ? item.Value : $"{item.Key}={item.Value}")
                .OfType<string>(),
        ];
        return items.Length > 0 ? string.Join(',', items) : null;
    }

    /// <param name="key">A setting of kvserver, such as memory.bytesMax.</param>
    public string? Find(string key) => _settings.TryGetValue(VariableOf(key), out var found) ? found.Value : null;

    /// <summary>Sets a value, unless the setting has one.</summary>
    /// <param name="key">A setting of kvserver.</param>
    /// <param name="value">Its value.</param>
    /// <param name="source">The application's name for it, for errors.</param>
    public void Add(string key, string value, string? source = null) =>
        _settings.TryAdd(VariableOf(key), (value, source ?? key));

    /// <summary>Takes the values of a section and of all sections below it.</summary>
    public void Add(string key, IConfigurationSection section)
    {
        bool isGroup = string.IsNullOrEmpty(section.Value) && !section.GetChildren().All(IsIndex);
        if (isGroup)
        {
            foreach (IConfigurationSection child in section.GetChildren())
            {
                Add($"{key}.{child.Key}", child);
            }
        }
        else if (TextOf(section) is { } value)
        {
            Add(key, value, section.Path);
        }
    }

    /// <summary>Puts the application's names in place of the variables that a message of the store names.</summary>
    public string Translate(string message) => Variable().Replace(
        message.Replace("kvserver --help lists", "docs/reference/settings.md lists", StringComparison.Ordinal),
        match => _settings.TryGetValue(match.Groups["name"].Value, out var found) ? found.Source : match.Value);

    private static bool IsIndex(IConfigurationSection item) => item.Key.All(char.IsAsciiDigit);

    private static string VariableOf(string key) => "KV_" + key.Replace('.', '_').ToUpperInvariant();

    [GeneratedRegex(@"(environment variable )?(?<name>KV_[\w-]+)", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex Variable();
}
