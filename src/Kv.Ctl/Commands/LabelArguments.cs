using System.CommandLine;
using System.CommandLine.Parsing;

namespace Kv.Ctl.Commands;

/// <summary>Labels of stores on the command line: <c>zone=a</c>, and <c>zone=</c> to take the label away.</summary>
internal static class LabelArguments
{
    public static Argument<KeyValuePair<string, string>[]> Argument() => new("label")
    {
        Description = "name=value sets a label, name= removes it; may be repeated.",
        HelpName = "name=value",
        Arity = ArgumentArity.OneOrMore,
        CustomParser = Parse,
    };

    public static Option<KeyValuePair<string, string>[]> Option(string name, string description) => new(name)
    {
        Description = description + " name= removes a label.",
        HelpName = "name=value ...",
        AllowMultipleArgumentsPerToken = true,
        CustomParser = Parse,
    };

    /// <summary>Names of labels, parted by commas or given as several values.</summary>
    public static Option<string[]> NamesOption(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "name,...",
        AllowMultipleArgumentsPerToken = true,
        CustomParser = result =>
        {
            string[] names = Words(result);
            string? wrong = names.FirstOrDefault(static label => label.Contains('='));
            if (wrong is not null)
            {
                result.AddError($"{name}: '{wrong}' is not a label name, such as zone; the option takes no value");
            }
            else if (Twice(names) is { } twice)
            {
                result.AddError($"{name}: '{twice}' is named twice");
            }
            else if (names.Length == 0)
            {
                result.AddError($"{name} names no label");
            }

            return names;
        },
    };

    private static KeyValuePair<string, string>[] Parse(ArgumentResult result)
    {
        string[] words = Words(result);
        string? wrong = words.FirstOrDefault(static word => word.IndexOf('=', StringComparison.Ordinal) <= 0);
        if (wrong is not null || words.Length == 0)
        {
            result.AddError($"'{wrong}' is not a label: write name=value, such as zone=a, or name= to remove it");
            return [];
        }

        KeyValuePair<string, string>[] labels = [.. words.Select(static word =>
        {
            int equals = word.IndexOf('=', StringComparison.Ordinal);
            return KeyValuePair.Create(word[..equals], word[(equals + 1)..]);
        })];
        if (Twice(labels.Select(static label => label.Key)) is { } twice)
        {
            result.AddError($"label '{twice}' is given twice");
        }

        return labels;
    }

    private static string[] Words(ArgumentResult result) =>
    [
        .. result.Tokens.SelectMany(static token => token.Value.Split(
            ',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)),
    ];

    private static string? Twice(IEnumerable<string> names) =>
        names.GroupBy(static name => name, StringComparer.Ordinal).FirstOrDefault(static same => same.Count() > 1)?.Key;
}
