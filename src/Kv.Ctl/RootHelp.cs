using System.CommandLine;

namespace Kv.Ctl;

/// <summary>The text of <c>kvctl --help</c>, with the commands in groups.</summary>
internal static class RootHelp
{
    /// <summary>Commands that are not listed here come last.</summary>
    private static readonly (string Title, string Names)[] Groups =
    [
        ("Keys", "put get exists getput add append delete delete-range scan count watch txn lock sequence"),
        ("Files and backups", "import export backup archive restore standby"),
        ("Cluster", "cluster store region config quota upgrade unsafe"),
        ("Placement", "placement scheduler operator explain hot"),
        ("Security", "cert user role access"),
        ("Diagnosis", "top du trace debug"),
    ];

    public static void Write(ParseResult parsed, TextWriter output)
    {
        // The library has no groups, so only its text before the commands is used.
        using var standard = new StringWriter();
        parsed.Invoke(new InvocationConfiguration { Output = standard });
        output.WriteLine(standard.ToString().Split("Commands:")[0].TrimEnd());
        ILookup<string, Command> byTitle = parsed.CommandResult.Command.Subcommands
            .Where(static command => !command.Hidden)
            .ToLookup(static command =>
                Array.Find(Groups, group => group.Names.Split(' ').Contains(command.Name)).Title ?? "Other");
        foreach (string title in Groups.Select(static group => group.Title).Append("Other"))
        {
            output.WriteLine();
            output.WriteLine($"{title}:");
            foreach (Command command in byTitle[title])
            {
                output.WriteLine($"  {command.Name,-14}{command.Description}");
            }
        }

        output.WriteLine();
        output.WriteLine("'kvctl COMMAND --help' shows the arguments of a command.");
    }
}
