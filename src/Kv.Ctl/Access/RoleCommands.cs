using System.CommandLine;
using Google.Protobuf;
using Kv.Ctl.Commands;
using Kv.Ctl.Output;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Recovery.Data;

namespace Kv.Ctl.Access;

internal static class RoleCommands
{
    /// <summary>Those that can be granted, by name.</summary>
    public static readonly IReadOnlyDictionary<string, AccessRight> Rights =
        Enum.GetValues<AccessRight>().Skip(1).ToDictionary(Need.NameOf, StringComparer.OrdinalIgnoreCase);

    public static Command Build(CommandRunner runner)
    {
        var name = new Argument<string>("role") { Description = "The role's name." };
        var state = new Argument<string>("state") { Description = "Whether its users' data requests are logged." };
        return new Command("role", "Manages roles and their rights.")
        {
            BuildChange(runner, name, new("grant", "Gives a role a right, and creates the role if needed."), Grant),
            BuildChange(runner, name, new("revoke", "Takes back a right, as it was granted."), Revoke),
            PolicyEdit.Editing(
                runner,
                new("audit", "Logs the permitted data requests too.") { name, state.OneOf("on", "off") },
                edit => SetAudit(edit, edit.Parsed.GetRequiredValue(name), edit.Parsed.GetValue(state) == "on")),
            PolicyEdit.Editing(runner, new("remove", "Removes a role, also from its users.") { name }, edit =>
            {
                AccessRole role = edit.Role(edit.Parsed.GetRequiredValue(name));
                edit.Policy.Roles.Remove(role);
                edit.Policy.Users.ToList().ForEach(user => user.Roles.Remove(role.Name));
            }),
            PolicyEdit.Reading(runner, new Command("list", "Lists the roles with their rights."), List),
        };
    }

    public static AccessGrant GrantOf(AccessRight right, ScanRange keys) => new()
    {
        Right = right,
        StartKey = ByteString.CopyFrom(keys.Start),
        EndKey = ByteString.CopyFrom(keys.End ?? []),
    };

    private static Command BuildChange(
        CommandRunner runner, Argument<string> name, Command command, Action<PolicyEdit, string, AccessGrant> change)
    {
        var right = new Argument<string>("right") { Description = "The right." };
        var all = new Option<bool>("--all") { Description = "Selects all keys." };
        var range = new RangeOptions { RejectsEmpty = true };
        command.Add(name);
        command.Add(right.OneOf([.. Rights.Keys]));
        command.Add(all);
        range.AddTo(command);
        return PolicyEdit.Editing(runner, command, edit =>
        {
            AccessGrant grant = GrantOf(Rights[edit.Parsed.GetRequiredValue(right)], range.Range(edit.Parsed));
            bool isAll = grant.StartKey.IsEmpty && grant.EndKey.IsEmpty;
            if (Need.IsOnKeys(grant.Right) && isAll != edit.Parsed.GetValue(all))
            {
                throw CtlException.Usage("name the keys by one of --prefix, --start and --end, or --all");
            }

            edit.WarnIf(
                !Need.IsOnKeys(grant.Right) && edit.Parsed.GetValue(all),
                $"--all has no effect: {Need.Of(grant)} is on the cluster, not on keys");
            change(edit, edit.Parsed.GetRequiredValue(name), grant);
        });
    }

    private static void SetAudit(PolicyEdit edit, string name, bool isOn)
    {
        edit.Role(name).Audit = isOn;
        edit.WarnIf(isOn && edit.Policy.Mode == AccessMode.Off, "no request is logged while the access mode is off");
    }

    private static void Grant(PolicyEdit edit, string name, AccessGrant grant)
    {
        AccessRole role = edit.Role(name, creates: true);
        role.Grants.Add(role.Grants.Contains(grant) ? [] : [grant]);
    }

    private static void Revoke(PolicyEdit edit, string name, AccessGrant grant)
    {
        if (!edit.Role(name).Grants.Remove(grant))
        {
            throw CtlException.Failure($"role {name} was not granted {Need.Of(grant)}; see 'kvctl role list'");
        }
    }

    private static void List(CommandContext context, GetPolicyResponse response)
    {
        var list = new ReportList("roles", [new("role", "name"), new("audit", "audit"), new("has", "grants")])
        {
            IsText = true,
        };
        foreach (AccessRole role in Policy.BuiltInRoles.Concat(response.Policy.Roles))
        {
            Cell grants = Cell.Lines(role.Grants.Select(static grant => Need.Of(grant).ToString()));
            list.Rows.Add([Cell.Of(role.Name), Cell.Of(role.Audit), grants]);
        }

        context.Print(new Report().List(list));
    }
}
