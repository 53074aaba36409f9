using System.CommandLine;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Health;
using Kv.Ctl.Output;
using Kv.Os;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class ClusterCommands
{
    /// <summary>A founder that cannot be reached is waited for, 20 seconds, and only then named.</summary>
    private static readonly TimeSpan InitPatience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RestorePatience = TimeSpan.FromSeconds(1);

    /// <summary>Of a file of split keys: more regions than a cluster begins with.</summary>
    private const int KeysFileBytesMax = 64 * 1024 * 1024;

    public static Command Build(CommandRunner runner) =>
        new("cluster", "Bootstraps the cluster, and shows and checks its state.")
        {
            BuildInit(runner), BuildStatus(runner), HealthCommands.BuildCheck(runner), ReadOnlyCommands.Build(runner),
        };

    private static Command BuildInit(CommandRunner runner)
    {
        Option<string[]> founders = Founders();
        Option<byte[][]> splitKeys = CommandArguments.KeysOption(
            "--split-key", "A boundary between two initial regions; may be repeated.");
        var splitKeysFile = new Option<string?>("--split-keys-file")
        {
            Description = "A file of split keys, one per line.",
            HelpName = "path",
        };
        Option<bool> dryRun = CommandArguments.DryRun(
            "Checks that the initial stores can be bootstrapped, and changes nothing.");
        var first = new Option<string?>("--admin")
        {
            Description = "Begins in access mode on, with this administrator. Prints a new token, unless --token-file "
                + "holds one of 32 or more random characters.",
            HelpName = "user",
        };
        var command = new Command("init", "Bootstraps the cluster. Repeating the command returns the same cluster.")
        {
            founders, splitKeys, splitKeysFile, first, dryRun,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new InitRequest { DryRun = context.Parsed.GetValue(dryRun) };
            request.Founders.AddRange(context.Parsed.GetRequiredValue(founders));
            foreach (byte[] key in context.Parsed.GetValue(splitKeys) ?? [])
            {
                request.InitialSplitKeys.Add(ByteString.CopyFrom(key));
            }

            if (context.Parsed.GetValue(splitKeysFile) is { } path)
            {
                request.InitialSplitKeys.AddRange(ReadKeys(path, context.Environment.Error));
            }

            if (context.Parsed.GetValue(first) is { } user)
            {
                return await InitClosedAsync(context, request, user, cancellationToken);
            }

            await using KvAdmin admin = context.OpenAdministration(InitPatience);
            context.Print(AdminReports.Founded(
                await admin.InitAsync(request, cancellationToken), isDone: !request.DryRun));
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<int> InitClosedAsync(
        CommandContext context, InitRequest request, string user, CancellationToken cancellationToken)
    {
        string? given = context.Connection.Token?.Invoke();
        string token = user.Length == 0 || given?.Length < 32
            ? throw CtlException.Usage("--admin needs a name, and a token of 32 or more characters")
            : given ?? Tokens.New();
        (request.Admin, request.AdminTokenSha256) = (user, Tokens.Hash(token));
        context = context with { Connection = context.Connection with { Token = () => token } };
        await using KvAdmin admin = context.OpenAdministration(InitPatience);
        InitResponse founded = await admin.InitAsync(request, cancellationToken);
        Access.PolicyEdit.Print(
            context, given is null && !request.DryRun ? token : null, AdminReports.Founded(founded, !request.DryRun));
        return ExitCode.Success;
    }

    private static Option<string[]> Founders() => new Option<string[]>("--founders")
    {
        Description = "The peer addresses of the initial stores: one, or an odd number.",
        HelpName = "host:port,...",
        Arity = ArgumentArity.ExactlyOne,
        Required = true,
        CustomParser = result =>
        {
            string[] addresses = result.Tokens[^1].Value.Split(
                ',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
            string? wrong = addresses.FirstOrDefault(address => !CommandArguments.IsAddress(address));
            if (wrong is not null)
            {
                result.AddError($"initial store '{wrong}' is not of the form host:port");
            }
            else if (
                addresses.Length % 2 == 0 || addresses.Distinct(StringComparer.Ordinal).Count() != addresses.Length)
            {
                result.AddError(
                    $"--founders names {addresses.Length} stores; it takes one, or an odd number, each once");
            }

            return addresses;
        },
    };

    private static Command BuildStatus(CommandRunner runner)
    {
        var command = new Command("status", "Shows the cluster: its stores, and whether every region has a leader.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            return await HealthCommands.PrintAsync(
                context,
                async () => await ReportAsync(await admin.ClusterStatusAsync(cancellationToken)),
                static survey => AdminReports.Status(HealthReports.Status(survey), null, VerdictOf(survey, null)),
                cancellationToken);

            async Task<Report> ReportAsync(ClusterStatusResponse status) => AdminReports.Status(
                status,
                await IsHalfRestoredAsync(context, cancellationToken),
                context.Format == OutputFormat.Plain
                    ? null
                    : VerdictOf(await context.SurveyConfirmedAsync(cancellationToken), status));
        });
        return command;
    }

    private static string? VerdictOf(ClusterSurvey survey, ClusterStatusResponse? status) =>
        survey.Answers.Count == 0 ? null : new ClusterHealth(survey, FindingsOf(status)).Verdict;

    /// <summary>Of the services that record their progress in the cluster.</summary>
    public static Finding[] FindingsOf(ClusterStatusResponse? status)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        return [.. SiteFindings.OfStandby(status?.Standby, now), .. ArchiveFindings.Of(status, now)];
    }

    /// <summary>Null = nobody can tell now, and the status must not wait for it.</summary>
    public static async Task<bool?> IsHalfRestoredAsync(CommandContext context, CancellationToken cancellationToken)
    {
        try
        {
            await using IKvData data = await context.Environment.OpenData(
                context.Connection with { Timeout = RestorePatience }, cancellationToken);
            return await data.GetAsync(ByteText.ToBytes(RestoreMark.Key), cancellationToken) is not null;
        }
        catch (KvException)
        {
            return null;
        }
    }

    private static IEnumerable<ByteString> ReadKeys(string path, TextWriter warnings)
    {
        IReadOnlyList<string> lines;
        try
        {
            lines = StrictText.Lines(CommonFiles.ReadStrictText(path, KeysFileBytesMax));
        }
        catch (InvalidDataException cause)
        {
            throw CtlException.Usage($"{path} {cause.Message}");
        }

        int number = 0;
        foreach (string written in lines)
        {
            number++;
            string line = written.StartsWith(ByteText.TextPrefix, StringComparison.Ordinal) ? written : written.Trim();
            if (line.Length == 0)
            {
                continue;
            }

            if (line != written)
            {
                warnings.WriteLine($"{path}:{number}: the spaces around the key were dropped; text:… keeps them");
            }

            ByteString key;
            try
            {
                key = ByteString.CopyFrom(ByteText.Parse(line));
            }
            catch (FormatException cause)
            {
                throw CtlException.Usage($"{path}:{number}: {cause.Message}");
            }

            yield return key;
        }
    }
}
