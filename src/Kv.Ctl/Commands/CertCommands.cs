using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Kv.Ctl.Certificates;
using Kv.Ctl.Output;

namespace Kv.Ctl.Commands;

/// <summary>Makes certificates for TLS. Needs no cluster.</summary>
internal static class CertCommands
{
    private const int AuthorityDays = 3_650;
    private const int Days = 825;
    private const int DaysMax = 36_500;

    public static Command Build(CommandRunner runner) =>
        new("cert", "Creates TLS certificates: first a CA, then a certificate for each store.")
        {
            BuildAuthority(runner), BuildStore(runner), BuildClient(runner),
        };

    private static Command BuildAuthority(CommandRunner runner)
    {
        Shared shared = new(AuthorityDays);
        var command = new Command(
            "ca",
            "Creates a CA: ca.crt, which all stores and clients need, and ca.key, which only the 'cert' commands "
                + "need.");
        shared.AddTo(command);
        runner.Attach(command, (context, _) => shared.MakeAsync(
            context, CertificateFolder.AuthorityName, (_, life) =>
                CertificateMaker.Authority("KvStore authority", DateTimeOffset.UtcNow, life)));
        return command;
    }

    private static Command BuildStore(CommandRunner runner)
    {
        Shared shared = new(Days);
        var hosts = new Argument<string[]>("host")
        {
            Description = "The host names and IP addresses of the store; localhost is always included.",
            Arity = ArgumentArity.OneOrMore,
            CustomParser = result =>
            {
                foreach (string host in result.Tokens.Select(static token => token.Value))
                {
                    if (!IsHost(host))
                    {
                        result.AddError(
                            $"'{host}' is not a host: give a name such as store1.example.com, or an IP address");
                    }
                }

                return [.. result.Tokens.Select(static token => token.Value.Trim('[', ']'))];
            },
        };
        var command = new Command(
            "store", "Creates a store certificate. Stores can share a certificate that names all their hosts.")
        {
            hosts,
        };
        shared.AddTo(command);
        runner.Attach(command, (context, _) =>
        {
            string[] all = context.Parsed.GetRequiredValue(hosts);
            return shared.MakeAsync(context, FileName(all[0]), (folder, life) =>
            {
                using X509Certificate2 authority = folder.LoadAuthority();
                return CertificateMaker.Store(authority, all, DateTimeOffset.UtcNow, life);
            });
        });
        return command;
    }

    private static Command BuildClient(CommandRunner runner)
    {
        Shared shared = new(Days);
        var name = new Argument<string>("name")
        {
            Description = "The client's name: letters, digits, '-', '_' and '.'.",
            CustomParser = result => CommandArguments.Parse(result, static text =>
                text == FileName(text) && text is not (CertificateFolder.AuthorityName or "." or "..")
                    ? text
                    : throw new FormatException($"'{text}' cannot name a client: use letters, digits, '-', '_', '.'")),
        };
        var command = new Command(
            "client", "Creates a client certificate, for stores with tls.clients=certificate.")
        {
            name,
        };
        shared.AddTo(command);
        runner.Attach(command, (context, _) =>
        {
            string whose = context.Parsed.GetRequiredValue(name);
            return shared.MakeAsync(context, whose, (folder, life) =>
            {
                using X509Certificate2 authority = folder.LoadAuthority();
                return CertificateMaker.ForClient(authority, whose, DateTimeOffset.UtcNow, life);
            });
        });
        return command;
    }

    private static bool IsHost(string text)
    {
        string name = text.StartsWith("*.", StringComparison.Ordinal) ? text[2..] : text;
        return Uri.CheckHostName(name.Trim('[', ']')) != UriHostNameType.Unknown;
    }

    private static string FileName(string host) =>
        string.Concat(host.Select(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' ? c : '_'));

    /// <summary>What all three commands take.</summary>
    private sealed class Shared(int days)
    {
        private readonly Option<string> _folder = new("--dir")
        {
            Description = "The directory of the certificates (default: certs).",
            HelpName = "dir",
            DefaultValueFactory = static _ => "certs",
        };

        private readonly Option<int> _days = new("--days")
        {
            Description = $"The validity, in days (default: {days}).",
            HelpName = "n",
            CustomParser = static result => CommandArguments.Parse(
                result, static text => CommandArguments.Number(text, 1, DaysMax)),
            DefaultValueFactory = _ => days,
        };

        private readonly Option<bool> _overwrite = new("--overwrite")
        {
            Description = "Replaces the certificate and the key of the same name.",
        };

        public void AddTo(Command command)
        {
            command.Add(_folder);
            command.Add(_days);
            command.Add(_overwrite);
        }

        public Task<int> MakeAsync(
            CommandContext context, string name, Func<CertificateFolder, TimeSpan, X509Certificate2> make)
        {
            var folder = new CertificateFolder(context.Parsed.GetRequiredValue(_folder));
            using X509Certificate2 made = make(folder, TimeSpan.FromDays(context.Parsed.GetValue(_days)));
            folder.Save(name, made, context.Parsed.GetValue(_overwrite));
            context.Print(new Report()
                .Fact("certificate", "certificate", Cell.Of(folder.CertificatePath(name)))
                .Fact("key", "key", Cell.Of(folder.KeyPath(name)))
                .Fact("valid until", "valid_until_unix_ms", Cell.Time(
                    (ulong)new DateTimeOffset(made.NotAfter).ToUnixTimeMilliseconds())));
            return Task.FromResult(ExitCode.Success);
        }
    }
}
