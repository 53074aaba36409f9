using System.CommandLine;
using System.Globalization;
using System.IO.Compression;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Health;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Collects diagnostics into one file. Region boundaries are keys, so they are left out too.</summary>
internal static class BundleCommand
{
    private static readonly TimeSpan PlacementPatience = TimeSpan.FromSeconds(3);

    public static Command Build(CommandRunner runner)
    {
        var file = new Argument<string>("file")
        {
            Description = "The ZIP file to create.",
            DefaultValueFactory = static _ => "kvstore-debug.zip",
        };
        var command = new Command(
            "bundle", "Collects status, settings, metrics and events of all reachable stores, without user data.")
        {
            file,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            string path = context.Parsed.GetRequiredValue(file);
            if (Path.Exists(path) || path.Length == 0)
            {
                throw CtlException.Failure($"'{path}' exists already or is no file name; name a new file");
            }

            var missing = new List<string>();
            Dictionary<string, string> files = await CollectAsync(context, missing, cancellationToken);
            await using (FileStream output = Os.ThisSystem.Files.OpenClosed(
                path, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write }))
            await using (var zip = new ZipArchive(output, ZipArchiveMode.Create))
            {
                foreach ((string name, string text) in files)
                {
                    await using var writer = new StreamWriter(await zip.CreateEntry(name).OpenAsync(cancellationToken));
                    await writer.WriteAsync(text.AsMemory(), cancellationToken);
                }
            }

            context.Print(new Report()
                .Fact("bundle", "file", Cell.Of(path))
                .Fact("missing", "missing", Cell.Lines(missing)));
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<Dictionary<string, string>> CollectAsync(
        CommandContext context, List<string> missing, CancellationToken cancellationToken)
    {
        var files = new Dictionary<string, string>(StringComparer.Ordinal);
        ClusterSurvey survey = await context.SurveyAsync(cancellationToken);

        // Stores that are not in a cluster yet have diagnostics too.
        IEnumerable<(string, string)> stores = survey.Stores.Count > 0
            ? survey.Stores.Select(static store => ($"store-{store.Id}", store.ClientAddress))
            : context.Connection.Seeds.Select(static (seed, i) => ($"seed-{i + 1}", seed));
        foreach ((string name, string address) in stores)
        {
            await using KvAdmin admin = context.OpenStore(address);
            await TryAsync(name, async () => AddStore(
                files, name, await admin.DiagnoseAsync(new DiagnoseRequest(), cancellationToken)));
        }

        if (survey.Answers.Count > 0)
        {
            files["check.json"] = Json(HealthReports.Check(new ClusterHealth(survey)));
            await using KvAdmin admin = context.OpenAdministration(PlacementPatience);
            await TryAsync("placement", async () =>
            {
                files["stores.json"] = Json(AdminReports.Stores(await admin.StoreListAsync(cancellationToken)));
                ConfigShowResponse config = await admin.ConfigShowAsync(history: false, cancellationToken);
                files["config.txt"] = Lines(config.Values.Select(static one => $"{one.Name}={one.Value}"));
            });
        }

        files["missing.txt"] = Lines(missing);
        return files.Count > 1
            ? files
            : throw new KvUnavailableException($"no store responded: {string.Join("; ", missing)}");

        async Task TryAsync(string name, Func<Task> collect)
        {
            try
            {
                await collect();
            }
            catch (KvException e)
            {
                missing.Add($"{name}: {e.Message}");
            }
        }
    }

    private static void AddStore(Dictionary<string, string> files, string name, DiagnoseResponse store)
    {
        files[$"{name}/status.json"] = store.Status;
        files[$"{name}/metrics.txt"] = store.Metrics;
        files[$"{name}/settings.txt"] = Lines(store.Settings.Select(static one => $"{one.Key}={one.Value}"));
        files[$"{name}/events.txt"] = Lines(
            store.Events.Select(static one => $"{Time(one.UnixMs)} {one.Level} {one.Source}: {one.Text}"));
        files[$"{name}/slow-requests.txt"] = Lines(
            store.SlowRequests.Select(static one => $"{Time(one.UnixMs)} {Protocol.SlowRequestText.Of(one)}"));
    }

    private static string Time(long unixMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(unixMs).UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    private static string Lines(IEnumerable<string> lines) =>
        string.Concat(lines.Select(static line => line.ReplaceLineEndings(" / ") + "\n"));

    private static string Json(Report report)
    {
        using var text = new StringWriter();
        ReportPrinter.Print(report, OutputFormat.Json, text, isTerminal: false);
        return text.ToString();
    }
}
