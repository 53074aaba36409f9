using System.CommandLine;
using Google.Protobuf.Collections;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Where peers and leaders shall be, by labels of stores.</summary>
internal static class PlacementRulesCommands
{
    private const string SpreadBy = "spread-by";

    private const string Require = "require";

    private const string LeadersPrefer = "leaders-prefer";

    public static Command Build(CommandRunner runner) =>
        new("placement", "Controls where replicas and leaders are placed.")
        {
            new Command("rules", "Shows, changes and checks the placement rules for replicas and leaders.")
            {
                BuildShow(runner), BuildSet(runner), BuildCheck(runner),
            },
        };

    private static Command BuildShow(CommandRunner runner)
    {
        var command = new Command("show", "Shows the rules.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            context.Print(AdminReports.Rules(
                (await admin.GetRulesAsync(check: false, cancellationToken)).Rules ?? new Rules()));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildSet(CommandRunner runner)
    {
        Option<string[]> spreadBy = LabelArguments.NamesOption(
            "--" + SpreadBy, "Spreads each region's replicas by these labels, the widest failure domain first.");
        Option<KeyValuePair<string, string>[]> require = LabelArguments.Option(
            "--" + Require, "Places replicas only on stores with these labels.");
        Option<KeyValuePair<string, string>[]> leadersPrefer = LabelArguments.Option(
            "--" + LeadersPrefer, "Prefers stores with these labels for leaders.");
        var clear = new Option<string[]>("--clear")
        {
            Description = "Removes whole rules, before the other options apply.",
            HelpName = $"{SpreadBy}|{Require}|{LeadersPrefer} ...",
            AllowMultipleArgumentsPerToken = true,
        };
        clear.AnyOf(SpreadBy, Require, LeadersPrefer);
        Option<bool> dryRun = CommandArguments.DryRun(
            "Shows how the cluster would satisfy the rules, and changes nothing.");
        var command = new Command("set",
            "Changes the named rules and keeps the others. Placement then moves replicas to match.")
        {
            spreadBy, require, leadersPrefer, clear, dryRun,
        };
        command.Validators.Add(result =>
        {
            Option[] changes = [spreadBy, require, leadersPrefer, clear];
            if (!changes.Any(option => result.GetResult(option) is { Implicit: false }))
            {
                result.AddError(
                    $"set needs {string.Join(", ", changes[..^1].Select(static one => one.Name))} or --clear");
            }
        });
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            Rules rules = (await admin.GetRulesAsync(check: false, cancellationToken)).Rules ?? new Rules();
            Clear(rules, context.Parsed.GetValue(clear) ?? []);
            if (context.Parsed.GetValue(spreadBy) is { Length: > 0 } names)
            {
                rules.SpreadBy.Clear();
                rules.SpreadBy.AddRange(names);
            }

            Change(rules.Required, context.Parsed.GetValue(require));
            Change(rules.LeadersPrefer, context.Parsed.GetValue(leadersPrefer));
            var request = new SetRulesRequest { Rules = rules, DryRun = context.Parsed.GetValue(dryRun) };
            context.Print(AdminReports.RulesChanged(
                await admin.SetRulesAsync(request, cancellationToken), isDone: !request.DryRun));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildCheck(CommandRunner runner)
    {
        var command = new Command(
            "check", "Checks the cluster against the rules. Exit code 1: a rule that could be satisfied is violated.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            RulesCheck check = (await admin.GetRulesAsync(check: true, cancellationToken)).Check ?? new RulesCheck();
            context.Print(AdminReports.RulesKept(check));
            uint together = check.SharedPlace - Math.Min(check.Unavoidable, check.SharedPlace);
            if (check.IsIncomplete)
            {
                throw new KvUnavailableException(
                    "placement has yet to hear of some stores or regions, so the check is incomplete; run it again");
            }

            return together + check.Misplaced == 0
                ? ExitCode.Success
                : throw CtlException.Failure(
                    $"{together} regions have peers in one place that could be spread, and {check.Misplaced} have "
                        + "peers on stores without a required label; 'kvctl explain region' says why a region is not "
                        + "moved");
        });
        return command;
    }

    private static void Clear(Rules rules, string[] names)
    {
        if (names.Contains(SpreadBy))
        {
            rules.SpreadBy.Clear();
        }

        if (names.Contains(Require))
        {
            rules.Required.Clear();
        }

        if (names.Contains(LeadersPrefer))
        {
            rules.LeadersPrefer.Clear();
        }
    }

    private static void Change(MapField<string, string> labels, KeyValuePair<string, string>[]? changes)
    {
        foreach ((string name, string value) in changes ?? [])
        {
            if (value.Length == 0)
            {
                labels.Remove(name);
            }
            else
            {
                labels[name] = value;
            }
        }
    }
}
