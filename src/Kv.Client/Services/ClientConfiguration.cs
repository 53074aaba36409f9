// Owns the names that a host's configuration has for the client's options. What is misspelt or of the wrong form is
// refused by name: a setting that is silently left out shows only under load.
using System.Globalization;
using Kv.Os;
using Microsoft.Extensions.Configuration;

namespace Kv.Client.Services;

internal static class ClientConfiguration
{
    private static readonly Dictionary<string, (string Form, Func<KvClientOptions, string, bool> Set)> Settings =
        new(StringComparer.OrdinalIgnoreCase)
        {
            ["OperationTimeout"] = Time(static (options, value) => options.OperationTimeout = value),
            ["AttemptTimeout"] = Time(static (options, value) => options.AttemptTimeout = value),
            ["ConnectLazily"] = Flag(static (options, value) => options.ConnectLazily = value),
            ["AnySite"] = Flag(static (options, value) => options.AnySite = value),
            ["TraceKeys"] = Flag(static (options, value) => options.TraceKeys = value),
            ["GrpcOnly"] = Flag(static (options, value) => options.GrpcOnly = value),
            ["CancelsAsCanceled"] = Flag(static (options, value) => options.CancelsAsCanceled = value),
            ["OperationsMax"] = Number(static (options, value) => options.OperationsMax = value),
            ["InFlightPerStoreMax"] = Number(static (options, value) => options.InFlightPerStoreMax = value),
            ["InFlightBytesPerStoreMax"] = Number(static (options, value) => options.InFlightBytesPerStoreMax = value),
            ["Token"] = Text(static (options, value) => options.Token = value),
            ["TokenFile"] = Text(static (options, value) => options.TokenFile = PathOf(value, "TokenFile")),
        };

    /// <summary>Sets what the configuration says about the client called <paramref name="name"/>.</summary>
    public static void Read(IConfiguration configuration, string name, KvClientOptions options)
    {
        IConfigurationSection section = configuration.GetSection(name);
        if ((section.Value ?? configuration.GetConnectionString(name)) is { Length: > 0 } seeds)
        {
            options.Seeds = [seeds];
        }

        foreach (IConfigurationSection setting in section.GetChildren())
        {
            if (setting.Key.Equals("Seeds", StringComparison.OrdinalIgnoreCase))
            {
                options.Seeds = SeedsOf(setting);
            }
            else if (setting.Key.Equals("Tls", StringComparison.OrdinalIgnoreCase))
            {
                options.Tls = TlsOf(setting, options.Tls);
            }
            else if (setting.Key.Equals("Sites", StringComparison.OrdinalIgnoreCase))
            {
                foreach (IConfigurationSection site in setting.GetChildren())
                {
                    options.Sites.Add(SiteOf(site));
                }
            }
            else if (!Settings.TryGetValue(setting.Key, out var known))
            {
                throw new InvalidOperationException(
                    $"{setting.Path}: no such setting; there are Seeds, {string.Join(", ", Settings.Keys)}, Tls, "
                        + "Sites");
            }
            else if (!known.Set(options, setting.Value ?? ""))
            {
                throw new InvalidOperationException($"{setting.Path}: '{setting.Value}' is not {known.Form}");
            }
        }
    }

    private static string[] SeedsOf(IConfigurationSection setting) => setting.Value is { } all
        ? all.Length > 0 ? [all] : []
        : [.. setting.GetChildren().Select(static one => one.Value ?? "")];

    private static KvTlsOptions TlsOf(IConfigurationSection setting, KvTlsOptions? tls)
    {
        tls ??= new KvTlsOptions();
        foreach (IConfigurationSection file in setting.GetChildren())
        {
            ReadTls(file, tls);
        }

        return tls;
    }

    private static KvSiteOptions SiteOf(IConfigurationSection section)
    {
        var site = new KvSiteOptions { Seeds = section.Value is null ? [] : SeedsOf(section) };
        foreach (IConfigurationSection setting in section.GetChildren())
        {
            string? value = setting.Value is { Length: > 0 } text ? text : null;
            site = setting.Key.ToUpperInvariant() switch
            {
                "SEEDS" => site with { Seeds = SeedsOf(setting) },
                "TLS" => site with { Tls = TlsOf(setting, tls: null) },
                "TOKEN" => site with { Token = value },
                "TOKENFILE" => site with { TokenFile = PathOf(value, setting.Path) },
                _ => throw new InvalidOperationException(
                    $"{setting.Path}: no such setting; there are Seeds, Tls, Token, TokenFile"),
            };
        }

        return site.Seeds.Count > 0 ? site : throw new InvalidOperationException($"{section.Path}: it has no Seeds");
    }

    private static void ReadTls(IConfigurationSection setting, KvTlsOptions tls)
    {
        string? value = setting.Value is { Length: > 0 } text ? text : null;
        switch (setting.Key.ToUpperInvariant())
        {
            case "CAFILE":
                tls.CaFile = PathOf(value, setting.Path);
                break;
            case "CERTIFICATEFILE":
                tls.CertificateFile = PathOf(value, setting.Path);
                break;
            case "KEYFILE":
                tls.KeyFile = PathOf(value, setting.Path);
                break;
            case "STORENAME":
                tls.StoreName = value;
                break;
            default:
                throw new InvalidOperationException(
                    $"{setting.Path}: no such setting; there are CaFile, CertificateFile, KeyFile, StoreName");
        }
    }

    private static string? PathOf(string? text, string setting)
    {
        try
        {
            return text is null ? null : TypedPath.Expand(text, Environment.CurrentDirectory);
        }
        catch (FormatException e)
        {
            throw new InvalidOperationException($"{setting}: '{text}' is not {e.Message}", e);
        }
    }

    private static (string Form, Func<KvClientOptions, string, bool> Set) Time(Action<KvClientOptions, TimeSpan> set) =>
        ("a time as 00:00:10", (options, text) =>
            Take(TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan value), options, value, set));

    private static (string Form, Func<KvClientOptions, string, bool> Set) Text(Action<KvClientOptions, string?> set) =>
        ("text", (options, text) => Take(true, options, text.Length > 0 ? text : null, set));

    private static (string Form, Func<KvClientOptions, string, bool> Set) Flag(Action<KvClientOptions, bool> set) =>
        ("true or false", (options, text) => Take(bool.TryParse(text, out bool value), options, value, set));

    private static (string Form, Func<KvClientOptions, string, bool> Set) Number(Action<KvClientOptions, int> set) =>
        ("a whole number", (options, text) => Take(
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int value), options, value, set));

    private static bool Take<T>(bool isValid, KvClientOptions options, T value, Action<KvClientOptions, T> set)
    {
        if (isValid)
        {
            set(options, value);
        }

        return isValid;
    }
}
