using System.CommandLine;

namespace Kv.Ctl.Commands;

/// <summary>Arguments that are one of a few words. As in settings, case and surrounding spaces do not matter.</summary>
internal static class Choices
{
    /// <summary>The spelling that the code compares with.</summary>
    public static string Plain(string text) => text.Trim().ToLowerInvariant();

    public static Argument<string> OneOf(this Argument<string> argument, params string[] choices)
    {
        argument.CompletionSources.Add(choices);
        argument.CustomParser = result => CommandArguments.Parse(result, text => Parse(text, choices));
        return argument;
    }

    public static Option<string[]> AnyOf(this Option<string[]> option, params string[] choices)
    {
        option.CompletionSources.Add(choices);
        option.CustomParser = result => CommandArguments.Parse<string[]>(
            result, _ => [.. result.Tokens.Select(word => Parse(word.Value, choices))]);
        return option;
    }

    private static string Parse(string text, string[] choices) => choices.Contains(Plain(text))
        ? Plain(text)
        : throw new FormatException($"'{text}' is not one of {string.Join(", ", choices)}");
}
