using System.CommandLine;
using Google.Protobuf;
using Kv.Client.Hosting;
using Kv.Ctl.Commands;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Protocol;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Ctl.Access;

internal static class AccessCommands
{
    private static readonly Dictionary<string, AccessRight> Actions = new(RoleCommands.Rights)
    {
        ["get"] = AccessRight.Read,
        ["scan"] = AccessRight.Read,
        ["watch"] = AccessRight.Read,
        ["put"] = AccessRight.Write,
        ["delete"] = AccessRight.Write,
        ["lock"] = AccessRight.Write,
    };

    public static Command Build(CommandRunner runner)
    {
        var mode = new Argument<string>("mode") { Description = "Audit denies nothing, and logs what on would deny." };
        return new Command("access", "Switches access control on, and explains, exports and applies its policy.")
        {
            PolicyEdit.Editing(
                runner,
                new("mode", "Sets the access mode.") { mode.OneOf("off", "audit", "on") },
                edit => edit.Policy.Mode = Enum.Parse<AccessMode>(edit.Parsed.GetRequiredValue(mode), true)),
            PolicyEdit.Reading(runner, new("status", "Shows the access mode."), static (context, response) =>
                context.Print(new Report().Fact("mode", "mode", Cell.Of(RequestNames.Of(response.Policy.Mode)))
                    .Fact("policy version", "version", Cell.Id(response.Policy.Version)))),
            BuildExplain(runner),
            PolicyEdit.Reading(runner, new("history", "Lists the changes of the policy, newest first."), History),
            PolicyEdit.Reading(
                runner,
                new("export", "Prints users and roles as JSON, without tokens."),
                static (context, response) => context.Environment.Output.WriteLine(PolicyFile.Write(response.Policy))),
            BuildApply(runner),
            PolicyEdit.Editing(
                runner,
                new("rotate", "Replaces the token with which stores call each other."),
                static edit => edit.Request.RotateStoreToken = true),
            BuildRecover(runner),
        };
    }

    private static Command BuildExplain(CommandRunner runner)
    {
        var name = new Argument<string>("user") { Description = "The user's name." };
        var action = new Argument<string>("action") { Description = "A right, or a command that needs one." };
        Argument<byte[]> key = CommandArguments.Key();
        key.Arity = ArgumentArity.ZeroOrOne;
        var command = new Command("explain", "Says whether mode on allows an action, and by which roles.")
        {
            name, action.OneOf([.. Actions.Keys]), key,
        };
        var range = new RangeOptions();
        range.AddTo(command);
        return PolicyEdit.Reading(runner, command, (context, response) =>
        {
            ParseResult parsed = context.Parsed;
            var policy = new Policy(response.Policy);
            AccessUser user = new PolicyEdit(parsed, response.Policy).User(parsed.GetRequiredValue(name));
            AccessGrant asked = RoleCommands.GrantOf(Actions[parsed.GetRequiredValue(action)], range.Range(parsed));
            var need = Need.Of(asked);
            bool hasKey = parsed.GetResult(key) is { Tokens.Count: > 0 };
            bool hasRange = asked.StartKey.Length + asked.EndKey.Length > 0;
            if (need.Key is null && (hasKey || hasRange))
            {
                context.Warn($"the keys have no effect: {need} is on the cluster");
            }
            else if (hasKey && hasRange)
            {
                context.Warn("the range has no effect beside a key");
            }

            if (need.Key is not null && hasKey)
            {
                need = new Need(need.Right, ByteString.CopyFrom(parsed.GetRequiredValue(key)));
            }

            AccessRole[] enough = [.. policy.RolesOf(user).Where(role => new UserRights([role]).Allows(need))];
            context.Print(new Report()
                .Fact("allowed", "allowed", Cell.Of(policy.RightsOf(user).Allows(need)))
                .Fact("needs", "needs", Cell.Of(need.ToString()))
                .Fact("has", "has", Cell.Lines((enough.Length > 0 ? enough : policy.RolesOf(user)).SelectMany(
                    static role => role.Grants.Select(grant => $"role {role.Name}: {Need.Of(grant)}")))));
        });
    }

    private static Command BuildApply(CommandRunner runner)
    {
        var file = new Argument<string>("file") { Description = "An export, or the manifest.json of a backup." };
        Option<bool> dryRun = CommandArguments.DryRun("Prints the differences, and changes nothing.");
        var command = new Command("apply", "Replaces all users and roles. Users that stay keep their tokens.")
        {
            file, dryRun,
        };
        runner.Attach(command, (context, cancellationToken) =>
        {
            List<EmptyBoundGrant> doubtful = [];
            AccessPolicy wanted = PolicyFile.Read(context.Parsed.GetRequiredValue(file), doubtful.Add);
            return PolicyEdit.RunAsync(context, Replace, cancellationToken);

            void Replace(PolicyEdit edit)
            {
                edit.Request.DryRun = edit.Parsed.GetValue(dryRun);
                doubtful.ForEach(grant => RequireGrantedAlready(edit.Policy, grant));
                edit.Request.Policy = new(wanted) { Version = edit.Policy.Version, Mode = edit.Policy.Mode };
                foreach (AccessUser user in edit.Request.Policy.Users)
                {
                    user.Tokens.Add(edit.User(user.Name, creates: true).Tokens);
                }
            }
        });
        return command;
    }

    /// <summary>An empty string must not widen a role. It widens nothing if the role has that very grant.</summary>
    private static void RequireGrantedAlready(AccessPolicy present, EmptyBoundGrant doubtful)
    {
        if (!present.Roles.Any(role => role.Name == doubtful.Role && role.Grants.Contains(doubtful.Grant)))
        {
            throw CtlException.Usage(
                $"{doubtful.Place} has an empty prefix or bound, which would give role {doubtful.Role} "
                    + $"{Need.Of(doubtful.Grant)}; give it a value, leave out an open side, or write \"all\": true");
        }
    }

    private static Command BuildRecover(CommandRunner runner)
    {
        var name = new Argument<string>("user") { Description = "A new or existing user." };
        var data = new Option<string>("--data")
        {
            Description = "A running store's data directory.",
            HelpName = "dir",
            Required = true,
        };
        var command = new Command("recover", "Makes a user an administrator after a lock-out, and prints a new token.")
        {
            name, data,
        };
        runner.Attach(command, (context, cancellationToken) =>
        {
            string token = ClientToken.Read(Path.Combine(context.Parsed.GetRequiredValue(data), Tokens.StoreFile));
            ConnectionSettings asStore = context.Connection with { Token = () => token };
            return PolicyEdit.RunAsync(context with { Connection = asStore }, Promote, cancellationToken);
        });
        return command;

        void Promote(PolicyEdit edit)
        {
            AccessUser user = edit.User(edit.Parsed.GetRequiredValue(name), creates: true);
            user.Roles.Add(user.Roles.Contains("admin") ? [] : ["admin"]);
            edit.IssueToken(user, lifetime: null);
        }
    }

    private static void History(CommandContext context, GetPolicyResponse response)
    {
        var list = new ReportList("changes", [
            new("version", "version"), new("when", "unix_ms"), new("user", "user"),
            new("changes", "changes", IsWhole: true)]);
        foreach (PolicyChange one in response.Changes)
        {
            list.Rows.Add([Cell.Id(one.Version), Cell.Time(one.UnixMs), Cell.Of(one.User), Cell.Of(one.Summary)]);
        }

        context.Print(new Report().List(list));
    }
}
