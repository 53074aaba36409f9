using System.CommandLine;
using Kv.Base;
using Kv.Ctl.Commands;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Ctl.Access;

internal sealed class UserCommands
{
    private readonly Argument<string> _name = new("user") { Description = "The user's name." };
    private readonly Option<string[]> _roles = Many("--role", "A role");
    private readonly Option<string[]> _certificates = Many("--certificate", "A certificate's common name or URI");
    private readonly Option<string[]> _tokenIds = Many("--token-id", "A token's id, from 'user list'");
    private readonly Option<long?> _requests = Limit("--requests", "Requests per second");
    private readonly Option<long?> _bytes = Limit("--bytes", "Bytes per second in both directions, such as 20MiB");
    private readonly Option<long?> _watches = Limit("--watches", "Open watches, each counted once per region");

    private readonly Option<bool> _oldTokens = new("--old-tokens") { Description = "All tokens but the newest." };

    private readonly Option<TimeSpan?> _ttl = new("--ttl")
    {
        Description = "The time after which the token expires, such as 90d (default: never).",
        HelpName = "time",
        CustomParser = static result => CommandArguments.Parse(result, DurationText.ParseTimeToLive),
    };

    public static Command Build(CommandRunner runner) => new UserCommands().BuildAll(runner);

    private static Option<string[]> Many(string name, string what) =>
        new(name) { Description = what + "; may be repeated.", HelpName = "name" };

    private static Option<long?> Limit(string name, string what) => new(name)
    {
        Description = what + "; 0 = no limit.",
        HelpName = "n",
        CustomParser = static result => CommandArguments.Parse(result, static text =>
            !text.Any(char.IsLetter) ? CommandArguments.Number(text, 0L, int.MaxValue)
                : UnitText.Bytes(text) == 0 ? 0
                : SizeText.Parse(text)),
    };

    private static void List(CommandContext context, GetPolicyResponse response)
    {
        var list = new ReportList("users", [
            new("user", "name"), new("roles", "roles"), new("tokens", "tokens", IsWhole: true),
            new("certificates", "certificates"), new("requests/s", "requests_per_second"),
            new("bytes/s", "bytes_per_second"), new("watches", "watches")]);
        foreach (AccessUser user in response.Policy.Users)
        {
            IEnumerable<string> tokens = user.Tokens.Select(static token =>
                token.Id + (token.ExpiresUnixMs == 0 ? "" : " until " + Cell.Time((ulong)token.ExpiresUnixMs).Table));
            list.Rows.Add([
                Cell.Of(user.Name), Cell.List(user.Roles), Cell.List(tokens), Cell.List(user.Certificates),
                Cell.IdOrNone(user.RequestsPerSecond), Cell.IdOrNone(user.BytesPerSecond),
                Cell.IdOrNone(user.Watches)]);
        }

        context.Print(new Report().List(list));
    }

    private Command BuildAll(CommandRunner runner)
    {
        Command Edit(string name, string help, Action<PolicyEdit, AccessUser> change, params Option[] options)
        {
            var command = new Command(name, help) { _name };
            Array.ForEach(options, command.Add);
            return PolicyEdit.Editing(runner, command, edit => change(edit, name == "add"
                ? new AccessUser { Name = edit.Parsed.GetRequiredValue(_name) }
                : edit.User(edit.Parsed.GetRequiredValue(_name))));
        }

        return new Command("user", "Manages users, their credentials and their limits.")
        {
            Edit("add", "Adds a user. Without --certificate it prints a token.", Add, _roles, _certificates, _ttl),
            Edit("grant", "Gives a user roles or certificates.", Grant, _roles, _certificates),
            Edit("revoke", "Takes roles or credentials away.", Revoke, _roles, _certificates, _tokenIds, _oldTokens),
            Edit("token", "Prints a new token. The others stay valid.", Issue, _ttl),
            Edit("limit", "Sets a user's limits, which hold on each store.", SetLimits, _requests, _bytes, _watches),
            Edit("remove", "Removes a user.", static (edit, user) => edit.Policy.Users.Remove(user)),
            PolicyEdit.Reading(runner, new Command("list", "Lists the users."), List),
        };
    }

    private void Add(PolicyEdit edit, AccessUser user)
    {
        edit.Policy.Users.Add(user);
        AddRolesAndCertificates(edit, user);
        if (user is { Certificates: [], Name: not Policy.Anonymous })
        {
            Issue(edit, user);
        }

        if (user.Tokens.Count == 0 && edit.Parsed.GetValue(_ttl) is not null)
        {
            throw CtlException.Usage("--ttl is for a token, and this user gets none, so its access would not expire");
        }
    }

    private void Issue(PolicyEdit edit, AccessUser user) => edit.IssueToken(user, edit.Parsed.GetValue(_ttl));

    private void Grant(PolicyEdit edit, AccessUser user)
    {
        edit.WarnIf(
            edit.Parsed.GetValue(_roles) is [] && edit.Parsed.GetValue(_certificates) is [],
            "nothing was granted: name a --role or a --certificate");
        AddRolesAndCertificates(edit, user);
    }

    private void AddRolesAndCertificates(PolicyEdit edit, AccessUser user)
    {
        user.Roles.Add([.. edit.Parsed.GetValue(_roles)!.Except(user.Roles)]);
        user.Certificates.Add([.. edit.Parsed.GetValue(_certificates)!.Except(user.Certificates)]);
    }

    private void Revoke(PolicyEdit edit, AccessUser user)
    {
        bool[] removed =
        [
            .. edit.Parsed.GetValue(_roles)!.Select(user.Roles.Remove),
            .. edit.Parsed.GetValue(_certificates)!.Select(user.Certificates.Remove),
            .. edit.Parsed.GetValue(_tokenIds)!.Select(id =>
                user.Tokens.FirstOrDefault(one => one.Id == id) is { } token && user.Tokens.Remove(token)),
        ];
        if (removed.Contains(false) || (removed.Length == 0 && !edit.Parsed.GetValue(_oldTokens)))
        {
            throw CtlException.Failure(
                $"nothing was revoked: name roles or credentials that {user.Name} has; 'kvctl user list' lists them");
        }

        while (edit.Parsed.GetValue(_oldTokens) && user.Tokens.Count > 1)
        {
            user.Tokens.RemoveAt(0);
        }
    }

    private void SetLimits(PolicyEdit edit, AccessUser user)
    {
        edit.WarnIf(
            (edit.Parsed.GetValue(_requests) ?? edit.Parsed.GetValue(_bytes) ?? edit.Parsed.GetValue(_watches)) is null,
            "no limit was changed: name --requests, --bytes or --watches");
        edit.WarnIf(edit.Policy.Mode != AccessMode.On, "limits have no effect until the access mode is on");
        user.RequestsPerSecond = (ulong?)edit.Parsed.GetValue(_requests) ?? user.RequestsPerSecond;
        user.BytesPerSecond = (ulong?)edit.Parsed.GetValue(_bytes) ?? user.BytesPerSecond;
        user.Watches = uint.CreateSaturating(edit.Parsed.GetValue(_watches) ?? user.Watches);
    }
}
