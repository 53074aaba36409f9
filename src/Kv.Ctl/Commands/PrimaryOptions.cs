using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Hosting;
using Kv.Ctl.Data;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Commands;

/// <summary>
/// How to reach a standby's primary. It never gets the standby's credentials, which are another site's.
/// </summary>
internal sealed class PrimaryOptions(bool isRequired, string description)
{
    private const string Secure = "https://";

    private readonly Option<string[]> _seeds = new("--primary")
    {
        Description = description,
        HelpName = "host:port,...",
        Arity = ArgumentArity.ExactlyOne,
        Required = isRequired,
        CustomParser = static result => GlobalOptions.ParseSeeds(result, result.Tokens[^1].Value),
    };

    private readonly Option<string?> _ca = File("--primary-ca", "TLS: the CA file of the primary's stores.");
    private readonly Option<string?> _certificate =
        File("--primary-cert", "TLS: the client certificate for the primary.");
    private readonly Option<string?> _key = File("--primary-key", "TLS: the key of that certificate.");
    private readonly Option<string?> _tokenFile =
        File("--primary-token-file", "The file with the token for the primary.");

    /// <summary>The file may be a pipe, which can be read only once.</summary>
    private Func<string>? _token;

    public void AddTo(Command command)
    {
        foreach (Option option in (Option[])[_seeds, _ca, _certificate, _key, _tokenFile])
        {
            command.Add(option);
        }
    }

    public bool IsGiven(CommandContext context) => context.Parsed.GetResult(_seeds) is { Implicit: false };

    public bool HasTls(CommandContext context) => SettingsOf(context, seeds: []).Tls is not null;

    /// <exception cref="KvException">The message names the primary, and not the cluster of --seeds.</exception>
    public async ValueTask<IKvData> OpenAsync(CommandContext context, CancellationToken cancellationToken)
    {
        try
        {
            return await context.Environment.OpenData(SettingsOf(context), cancellationToken);
        }
        catch (KvException cause)
        {
            throw ClusterPrimary.Named(cause);
        }
    }

    /// <summary>Connects to recorded addresses, with those of the primary's credentials that were given.</summary>
    public ValueTask<IKvData> OpenAtAsync(
        CommandContext context, string[] seeds, CancellationToken cancellationToken) =>
        context.Environment.OpenData(SettingsOf(context, seeds), cancellationToken);

    public KvAdmin OpenAdministration(CommandContext context) =>
        context.Environment.OpenAdministration(SettingsOf(context));

    private ConnectionSettings SettingsOf(CommandContext context) =>
        SettingsOf(context, context.Parsed.GetRequiredValue(_seeds));

    private ConnectionSettings SettingsOf(CommandContext context, string[] seeds)
    {
        ParseResult parsed = context.Parsed;
        var tls = new KvTlsOptions
        {
            CaFile = parsed.GetValue(_ca),
            CertificateFile = parsed.GetValue(_certificate),
            KeyFile = parsed.GetValue(_key),
        };
        bool isTls = tls != new KvTlsOptions()
            || seeds.Any(static seed => seed.StartsWith(Secure, StringComparison.OrdinalIgnoreCase));
        _token ??= parsed.GetValue(_tokenFile) is { } path ? ClientToken.Open(new() { TokenFile = path }) : null;
        return new ConnectionSettings(seeds, context.Connection.Timeout, Tls: isTls ? tls : null)
        {
            Token = _token,
            AnySite = true,
        };
    }

    private static Option<string?> File(string name, string help) =>
        new(name) { Description = help, HelpName = "file" };
}
