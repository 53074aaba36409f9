using System.CommandLine;
using System.Security.Cryptography;
using Kv.Client.Admin;
using Kv.Ctl.Commands;
using Kv.Ctl.Output;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Ctl.Access;

/// <summary>One change of the policy: it is read, edited and written back, again if another came between.</summary>
internal sealed class PolicyEdit(ParseResult parsed, AccessPolicy policy)
{
    private const int AttemptsMax = 50;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly List<string> _warnings = [];
    private string? _token;

    public ParseResult Parsed => parsed;

    public AccessPolicy Policy => policy;

    public SetPolicyRequest Request { get; } =
        new() { Policy = policy, ChangeId = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) };

    public static Command Editing(CommandRunner runner, Command command, Action<PolicyEdit> change)
    {
        runner.Attach(command, (context, cancellationToken) => RunAsync(context, change, cancellationToken));
        return command;
    }

    public static Command Reading(CommandRunner runner, Command command, Action<CommandContext, GetPolicyResponse> show)
    {
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            show(context, await admin.GetPolicyAsync(new GetPolicyRequest { History = true }, cancellationToken));
            return ExitCode.Success;
        });
        return command;
    }

    public static async Task<int> RunAsync(
        CommandContext context, Action<PolicyEdit> change, CancellationToken cancellationToken)
    {
        await using KvAdmin admin = context.OpenAdministration(Patience);
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var edit = new PolicyEdit(context.Parsed, (await admin.GetPolicyAsync(new(), cancellationToken)).Policy);
            change(edit);
            if (await admin.SetPolicyAsync(edit.Request, cancellationToken) is { Change: { } made } response)
            {
                edit._warnings.AddRange(response.Warnings);
                edit._warnings.ForEach(context.Warn);
                Print(context, edit._token, new Report()
                    .Fact("policy version", "version", Cell.Id(made.Version))
                    .Fact(edit.Request.DryRun ? "would change" : "changed", "changes", Cell.OfOrNone(made.Summary)));
                return response.UnconfirmedStores is not [_, ..] stores ? ExitCode.Success : throw CtlException.Failure(
                    $"the change is recorded, but the stores {string.Join(',', stores)} have not confirmed it: a "
                    + "store that is down gets it when it starts, and one that is cut off keeps its old policy");
            }
        }

        throw CtlException.Failure("others keep changing the policy; nothing was changed, try again");
    }

    /// <summary>In plain output a new token stands alone, so that a redirection makes its file.</summary>
    public static void Print(CommandContext context, string? token, Report report)
    {
        if (token is not null && context.Format == OutputFormat.Plain)
        {
            context.Environment.Output.WriteLine(token);
        }
        else
        {
            context.Print(token is null ? report : report.Fact("token (shown once)", "token", Cell.Of(token)));
        }
    }

    /// <summary>The warning is printed once the change is made.</summary>
    public void WarnIf(bool applies, string warning)
    {
        if (applies)
        {
            _warnings.Add(warning);
        }
    }

    /// <summary>The user anonymous always exists.</summary>
    public AccessUser User(string name, bool creates = false)
    {
        if ((creates || name == Protocol.Access.Policy.Anonymous) && policy.Users.All(one => one.Name != name))
        {
            policy.Users.Add(new AccessUser { Name = name });
        }

        return policy.Users.FirstOrDefault(one => one.Name == name)
            ?? throw CtlException.Failure($"there is no user '{name}'; 'kvctl user list' lists them");
    }

    public AccessRole Role(string name, bool creates = false)
    {
        if (Protocol.Access.Policy.BuiltInRoles.Any(one => one.Name == name))
        {
            throw CtlException.Failure($"the role {name} is built in, and cannot be changed");
        }

        policy.Roles.Add(creates && policy.Roles.All(one => one.Name != name) ? [new AccessRole { Name = name }] : []);
        return policy.Roles.FirstOrDefault(one => one.Name == name)
            ?? throw CtlException.Failure($"there is no role '{name}'; 'kvctl role list' lists them");
    }

    /// <summary>Only the hash leaves this process.</summary>
    public void IssueToken(AccessUser user, TimeSpan? lifetime)
    {
        AccessToken token = Tokens.Of(Tokens.Hash(_token = Tokens.New()));
        token.ExpiresUnixMs = (TimeProvider.System.GetUtcNow() + lifetime)?.ToUnixTimeMilliseconds() ?? 0;
        user.Tokens.Add(token);
    }
}
