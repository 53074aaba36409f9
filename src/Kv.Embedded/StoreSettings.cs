using System.Text.RegularExpressions;
using Kv.Os;
using Microsoft.Extensions.Configuration;

namespace Kv.Embedded;

/// <summary>
/// The settings of a kvserver. They travel as environment variables, whose names ignore case as an application's
/// configuration does. The store alone checks them.
/// </summary>
internal sealed partial class StoreSettings
{
    private static readonly string[] PathKeys =
        ["data", "tls.certificate", "tls.key", "tls.ca", "access.auditFile", "cluster.adminTokenFile"];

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

    /// <summary>Null = it is not set.</summary>
    /// <exception cref="InvalidOperationException">It is neither true nor false.</exception>
    public static bool? FlagOf(IConfigurationSection setting)
    {
        if (string.IsNullOrEmpty(setting.Value))
        {
            return null;
        }

        return bool.TryParse(setting.Value, out bool flag)
            ? flag
            : throw new InvalidOperationException($"{setting.Path} is '{setting.Value}'; use true or false");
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

    /// <summary>Removes these settings, and all settings below them.</summary>
    public void RemoveAll(IEnumerable<string> keys)
    {
        foreach (string group in keys.Select(VariableOf))
        {
            foreach (string variable in _settings.Keys.ToArray())
            {
                if (variable == group || variable.StartsWith(group + "_", StringComparison.Ordinal))
                {
                    _settings.Remove(variable);
                }
            }
        }
    }

    /// <summary>Expands paths here, because the store does not inherit the variables that they may name.</summary>
    /// <exception cref="InvalidOperationException">A path has no meaning on this machine.</exception>
    public void ExpandPaths(string baseFolder)
    {
        foreach (string variable in PathKeys.Select(VariableOf).Where(_settings.ContainsKey))
        {
            (string text, string source) = _settings[variable];
            try
            {
                _settings[variable] = (TypedPath.Expand(text, baseFolder), source);
            }
            catch (FormatException e)
            {
                throw new InvalidOperationException($"KvStore cannot use '{text}': {source} must be {e.Message}", e);
            }
        }
    }

    /// <summary>
    /// Rewrites a message of the store for an application, which has neither its options nor its variables.
    /// </summary>
    public string Translate(string message)
    {
        // An empty member joins by itself.
        string advice = message
            .Replace("kvserver --help lists", "docs/reference/settings.md lists", StringComparison.Ordinal)
            .Replace("with --join and an empty", "with an empty", StringComparison.Ordinal)
            .Replace("with --join", $"with {InstancePlan.Section}:Cluster:Join", StringComparison.Ordinal)
            .Replace("with --data", $"with {VariableOf("data")}", StringComparison.Ordinal);
        return Variable().Replace(
            advice,
            match => _settings.TryGetValue(match.Groups["name"].Value, out var found) ? found.Source : match.Value);
    }

    private static bool IsIndex(IConfigurationSection item) => item.Key.All(char.IsAsciiDigit);

    private static string VariableOf(string key) => "KV_" + key.Replace('.', '_').ToUpperInvariant();

    [GeneratedRegex(@"(environment variable )?(?<name>KV_[\w-]+)", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex Variable();
}
