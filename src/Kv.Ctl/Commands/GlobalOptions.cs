using System.CommandLine;
using System.CommandLine.Parsing;
using Kv.Client;
using Kv.Client.Hosting;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Ctl.Text;

namespace Kv.Ctl.Commands;

/// <summary>The options that every command takes.</summary>
internal sealed class GlobalOptions
{
    public const string SeedsVariable = "KVCTL_SEEDS";

    public const string DefaultSeed = "127.0.0.1:7400";

    /// <summary>What seeds begin with whose stores speak TLS, when no other option says so.</summary>
    private const string Secure = "https://";

    private readonly Option<string[]> _seeds;
    private readonly Option<string?> _ca;
    private readonly Option<string?> _certificate;
    private readonly Option<string?> _key;
    private readonly Option<string?> _tokenFile;
    private readonly Option<bool> _anySite;
    private readonly Option<OutputFormat> _output;
    private readonly Option<TimeSpan> _timeout;

    // Opened once, since the file may be a pipe, and only when needed, since it may be lost.
    private Func<string>? _token;

    public GlobalOptions(CtlEnvironment environment)
    {
        _seeds = new Option<string[]>("--seeds", "-s")
        {
            Description = $"Comma-separated client addresses of the stores to contact first (default: {SeedsVariable}, "
                + $"else {DefaultSeed}).",
            HelpName = "host:port,...",
            Arity = ArgumentArity.ExactlyOne,
            Recursive = true,
            CustomParser = result => ParseSeeds(result, result.Tokens[^1].Value),
            DefaultValueFactory = result => ParseSeeds(
                result, environment.Variable(SeedsVariable) is { Length: > 0 } seeds ? seeds : DefaultSeed),
        };
        _ca = File(environment, "--ca", "KVCTL_CA", "TLS: the CA file that verifies the stores' certificates");
        _certificate = File(
            environment, "--cert", "KVCTL_CERT", "TLS: the client certificate, for stores that require one");
        _key = File(environment, "--key", "KVCTL_KEY", "TLS: the client's key, if it is not in the certificate file");
        _tokenFile = File(environment, "--token-file", "KVCTL_TOKEN_FILE", "The file with the user's access token");
        _anySite = new Option<bool>("--any-site")
        {
            Description = "Use the cluster of the seeds even if it is a standby, a former primary, a detached copy, or "
                + "a side of opposing recoveries that was not chosen.",
            Arity = ArgumentArity.Zero,
            Recursive = true,
        };
        _output = new Option<OutputFormat>("--output", "-o")
        {
            Description = "The output format: table, json or plain (default: table on a terminal, else plain).",
            HelpName = "table|json|plain",
            Recursive = true,
            CustomParser = ParseFormat,
            DefaultValueFactory = _ => environment.IsOutputTerminal ? OutputFormat.Table : OutputFormat.Plain,
        };
        _timeout = new Option<TimeSpan>("--timeout")
        {
            Description = "The timeout of one operation, including retries: 250ms, 10s, 2m (default: 10s, unless a "
                + "command names another).",
            HelpName = "time",
            Recursive = true,
            CustomParser = result => CommandArguments.Parse(result, DurationText.Parse),
            DefaultValueFactory = _ => TimeSpan.FromSeconds(10),
        };
    }

    public void AddTo(RootCommand root)
    {
        root.Options.Add(_seeds);
        root.Options.Add(_ca);
        root.Options.Add(_certificate);
        root.Options.Add(_key);
        root.Options.Add(_tokenFile);
        root.Options.Add(_anySite);
        root.Options.Add(_output);
        root.Options.Add(_timeout);
    }

    public ConnectionSettings Connection(ParseResult parsed)
    {
        string[] seeds = parsed.GetRequiredValue(_seeds);
        var tls = new KvTlsOptions
        {
            CaFile = parsed.GetValue(_ca),
            CertificateFile = parsed.GetValue(_certificate),
            KeyFile = parsed.GetValue(_key),
        };
        bool isTls = tls != new KvTlsOptions()
            || seeds.Any(static seed => seed.StartsWith(Secure, StringComparison.OrdinalIgnoreCase));
        return new ConnectionSettings(
            isTls ? [.. seeds.Select(AddressOf)] : seeds,
            parsed.GetValue(_timeout),
            IsTimeoutGiven: parsed.GetResult(_timeout) is { Implicit: false },
            isTls ? tls : null)
        {
            AnySite = parsed.GetValue(_anySite),
            GivenOptions =
            [
                .. from option in (Option[])[_seeds, _ca, _certificate, _key, _tokenFile]
                   let given = parsed.GetResult(option)
                   where given is { Implicit: false, Tokens.Count: > 0 }
                   from word in (string[])[option.Name, given.Tokens[^1].Value]
                   select word,
                .. parsed.GetValue(_anySite) ? [_anySite.Name] : Array.Empty<string>(),
            ],
            Token = parsed.GetValue(_tokenFile) is not { } path ? null
                : () => (_token ??= ClientToken.Open(new KvClientOptions { TokenFile = path })!)(),
        };
    }

    public OutputFormat Format(ParseResult parsed) => parsed.GetValue(_output);

    private static Option<string?> File(CtlEnvironment environment, string name, string variable, string help) =>
        new(name)
        {
            Description = $"{help} (default: {variable}).",
            HelpName = "file",
            Recursive = true,
            DefaultValueFactory = _ => environment.Variable(variable) is { Length: > 0 } path ? path : null,
        };

    private static string AddressOf(string seed) =>
        seed.StartsWith(Secure, StringComparison.OrdinalIgnoreCase) ? seed[Secure.Length..].TrimEnd('/') : seed;

    public static string[] ParseSeeds(ArgumentResult result, string text)
    {
        string[] seeds = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        foreach (string seed in seeds)
        {
            if (!CommandArguments.IsAddress(AddressOf(seed)))
            {
                result.AddError($"seed '{seed}' is not of the form host:port, such as {DefaultSeed}");
            }
        }

        if (seeds.Length == 0)
        {
            result.AddError($"no seed is given; name at least one, such as {DefaultSeed}");
        }

        return seeds;
    }

    private static OutputFormat ParseFormat(ArgumentResult result)
    {
        switch (Choices.Plain(result.Tokens[^1].Value))
        {
            case "table":
                return OutputFormat.Table;
            case "json":
                return OutputFormat.Json;
            case "plain":
                return OutputFormat.Plain;
            default:
                result.AddError($"'{result.Tokens[^1].Value}' is not an output format; use table, json or plain");
                return OutputFormat.Plain;
        }
    }
}
