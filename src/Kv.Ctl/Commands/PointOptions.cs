using System.CommandLine;
using System.Globalization;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>How a user selects a restore point: by options, or by a question on the terminal.</summary>
internal static class PointOptions
{
    public static Option<DateTimeOffset?> At(string description, string name = "--at") => new(name)
    {
        Description = description,
        HelpName = "time",
        CustomParser = static result => CommandArguments.Parse(result, ParseTime),
    };

    public static Option<ulong?> Cluster(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "id",
        CustomParser = static result => CommandArguments.Parse(result, ParseCluster),
    };

    public static PointChoice ChoiceIn(CommandContext context, string place) =>
        new(place, TimeProvider.System.GetUtcNow(), context.Warn, clusters => Ask(context.Environment, clusters));

    private static DateTimeOffset? ParseTime(string text)
    {
        if (PointName.TimeOf(text) is not null)
        {
            throw new FormatException($"'{text}' is a backup's name; restore its directory without --at");
        }

        return text == "latest" ? DateTimeOffset.MaxValue : TimeText.Parse(text);
    }

    private static ulong? ParseCluster(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? id
            : throw new FormatException($"'{text}' is not a cluster id, which has 16 hexadecimal digits");

    private static int? Ask(CtlEnvironment environment, IReadOnlyList<string> clusters)
    {
        if (!environment.IsInputTerminal || !environment.IsErrorTerminal)
        {
            return null;
        }

        environment.Error.WriteLine("There are backups of several clusters:");
        for (int i = 0; i < clusters.Count; i++)
        {
            environment.Error.WriteLine($"  {i + 1}. {clusters[i]}");
        }

        environment.Error.Write($"Which one do you want (1 to {clusters.Count})? ");
        environment.Error.Flush();
        using var input = new StreamReader(environment.Input, leaveOpen: true);
        bool isNumber = int.TryParse(input.ReadLine(), CultureInfo.InvariantCulture, out int number);
        return isNumber && number >= 1 && number <= clusters.Count ? number - 1 : null;
    }
}
