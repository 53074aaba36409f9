using System.CommandLine;
using Kv.Ctl.Output;

namespace Kv.Ctl;

/// <summary>
/// Keeps help from naming a default twice. The library appends the parsed value in a form that the option may refuse:
/// <c>00:00:10</c> for 10s, or addresses parted by bars.
/// </summary>
internal static class HelpDefaults
{
    /// <summary>Removes the values of all that describe their default themselves. Only help may run after it.</summary>
    public static void Hide(Command command)
    {
        foreach (Symbol symbol in command.Children)
        {
            if (symbol is Command below)
            {
                Hide(below);
            }
            else if (symbol.Description?.Contains("(default: ", StringComparison.Ordinal) == true)
            {
                Remove<int>(symbol);
                Remove<long>(symbol);
                Remove<string>(symbol);
                Remove<string[]>(symbol);
                Remove<TimeSpan>(symbol);
                Remove<OutputFormat>(symbol);
            }
        }
    }

    private static void Remove<T>(Symbol symbol)
    {
        (symbol as Option<T>)?.DefaultValueFactory = null;
        (symbol as Argument<T>)?.DefaultValueFactory = null;
    }
}
