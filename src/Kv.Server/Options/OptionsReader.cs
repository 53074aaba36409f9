// Owns the order in which settings are taken: built in, file, environment, command line. An unknown key is refused by
// name wherever it stands; a wrong value by key, with what is allowed.
using System.Collections;
using System.Net;
using System.Text.RegularExpressions;
using Kv.Engine.Log;
using Kv.Protocol.Commands;

namespace Kv.Server.Options;

/// <summary>Reads everything the process is told.</summary>
internal static partial class OptionsReader
{
    private const string Prefix = "KV_";

    /// <summary>
    /// Quartz clocks part by some hundred millionths: a lease has to allow for more than that (Lease law).
    /// </summary>
    private const int DriftPartMax = 500;

    /// <summary>
    /// The raft log gets smaller by whole segments, and never by the newest: with fewer it could stay full for ever.
    /// </summary>
    private const int SegmentsMin = 4;

    /// <summary>
    /// Variables that are not settings: fault injection, where librocksdb is, and what tests of the project use.
    /// </summary>
    private static readonly string[] OtherVariables = ["KV_FAULTS", "KV_ROCKSDB_LIBRARY", "KV_CONFIG"];

    private static readonly Dictionary<string, Setting> ByKey =
        SettingTable.All.ToDictionary(static setting => setting.Key, StringComparer.Ordinal);

    private static readonly Dictionary<string, Setting> ByVariable =
        SettingTable.All.ToDictionary(static setting => setting.Variable, StringComparer.Ordinal);

    /// <summary>Throws <see cref="StartException"/> naming what is wrong.</summary>
    public static ServerOptions Read(CommandLine line, IDictionary environment)
    {
        var options = new ServerOptions { IsSupervised = line.IsSupervised };
        HashSet<string> given = new(StringComparer.Ordinal);
        string? file = line.ConfigFile ?? environment["KV_CONFIG"] as string;
        foreach ((string key, IReadOnlyList<string> values) in file is null ? [] : ConfigFile.Read(file))
        {
            options = Apply(options, key, values, $"{file}: {key}");
            given.Add(key);
        }

        foreach (string variable in Variables(environment))
        {
            if (!ByVariable.TryGetValue(variable, out Setting? setting))
            {
                throw new StartException(
                    ExitCode.Configuration,
                        $"environment variable {variable} is not a setting; kvserver --help lists them");
            }

            options = Apply(options, setting.Key, Split(setting, (string)environment[variable]!), variable);
            given.Add(setting.Key);
        }

        foreach ((string key, string value, string said) in line.Settings)
        {
            Setting? setting = ByKey.GetValueOrDefault(key);
            options = Apply(options, key, setting is null ? [value] : Split(setting, value), said);
            given.Add(key);
        }

        if (!given.Contains("limits.batchBytesMax"))
        {
            options = FitLargestValue(options);
        }

        if (options.Engine != EngineKind.Memory)
        {
            options = VolumeSizes.Fit(options, VolumeSizes.VolumeBytes(options.Data), given);
        }

        options = MemoryBudget.Fit(options, given);
        Check(options);
        return Founders.ApplyWait(options);
    }

    private static ServerOptions FitLargestValue(ServerOptions options)
    {
        Protocol.Limits limits = options.Store.Limits;
        limits = limits with { BatchBytesMax = Math.Max(limits.BatchBytesMax, limits.LargestPutBytes) };
        return options with { Store = options.Store with { Limits = limits } };
    }

    public static string Help()
    {
        var text = new System.Text.StringBuilder();
        text.AppendLine(
            "kvserver [--config FILE] [--data DIR] [--listen-client ADDRESS:PORT] [--listen-peer ADDRESS:PORT]");
        text.AppendLine(
            "         [--listen-http ADDRESS:PORT] [--wait-init | --join ADDRESS:PORT,…] [--engine rocksdb|memory]");
        text.AppendLine("         [--tls-cert FILE] [--tls-key FILE] [--tls-ca FILE] [--supervised]");
        text.AppendLine(
            "         [--log-level LEVEL] [--log-format text|json] [--set KEY=VALUE]… [--version] [--help]");
        text.AppendLine("kvserver --self-test DIR");
        text.AppendLine();
        text.AppendLine("By default a store uses ./data and 127.0.0.1:7400 to 7402, and is a cluster by itself.");
        text.AppendLine("With --wait-init, an empty store waits for 'kvctl cluster init' instead.");
        text.AppendLine("Empty stores with the same cluster.founders bootstrap one cluster, or join the existing one.");
        text.AppendLine("With --supervised, the store ignores SIGINT and SIGTERM, and stops when its input closes.");
        text.AppendLine("--self-test checks this machine and the disk of DIR, prints a report, and changes no file.");
        text.AppendLine();
        text.AppendLine("Settings, in a file, as environment variable or by --set; later ones win:");
        ILookup<string, string> defaults = DocumentedDefaults();
        foreach (Setting setting in SettingTable.All)
        {
            text.AppendLine($"  {setting.Key,-32} {setting.Help} ({setting.Variable}); "
                + $"default: {defaults[setting.Key].First()}");
        }

        return text.ToString();
    }

    /// <summary>From the table in docs/reference/settings.md, which a test compares with the options.</summary>
    private static ILookup<string, string> DocumentedDefaults()
    {
        using var page = new StreamReader(typeof(OptionsReader).Assembly.GetManifestResourceStream("settings.md")!);
        return page.ReadToEnd().Replace("`", "", StringComparison.Ordinal).Split('\n')
            .Select(static line => line.Split('|', StringSplitOptions.TrimEntries))
            .Where(static cells => cells.Length > 3)
            .ToLookup(static cells => cells[1], static cells => cells[2]);
    }

    private static IEnumerable<string> Variables(IDictionary environment) => environment.Keys
        .Cast<string>()
        .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal)
            && !ServiceLink().IsMatch($"{name}={environment[name]}")
            && !OtherVariables.Contains(name, StringComparer.Ordinal)
            && !name.StartsWith("KV_TEST_", StringComparison.Ordinal))
        .Order(StringComparer.Ordinal);

    /// <summary>The variables that Kubernetes sets in every pod for each Service, as NAME=VALUE.</summary>
    [GeneratedRegex(@"^\w+_(SERVICE_HOST=|SERVICE_PORT(_\w+)?=|PORT=(tcp|udp|sctp)://"
        + @"|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=)")]
    private static partial Regex ServiceLink();

    private static IReadOnlyList<string> Split(Setting setting, string value) => setting.IsList
        ? value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
        : [value];

    private static ServerOptions Apply(ServerOptions options, string key, IReadOnlyList<string> values, string said)
    {
        if (!ByKey.TryGetValue(key, out Setting? setting))
        {
            throw new StartException(ExitCode.Configuration,
                $"{said} is not a setting{Nearest(key)}; kvserver --help lists them");
        }

        if (!setting.IsList && values.Count != 1)
        {
            throw new StartException(ExitCode.Configuration, $"{said} takes one value, not {values.Count}");
        }

        try
        {
            string text = key == "cluster.initialSplitKeys" ? "…" : string.Join(',', values);
            return setting.Apply(options, values) with { Given = options.Given.SetItem(key, text) };
        }
        catch (FormatException e)
        {
            throw new StartException(
                ExitCode.Configuration,
                $"{said} cannot be {(string.Join(",", values) is { Length: > 0 } text ? text : "empty")}: "
                    + $"allowed is {e.Message}");
        }
    }

    private static string Nearest(string key)
    {
        string near = string.Join(" or ", SettingTable.All
            .Select(static setting => setting.Key)
            .Where(known => string.Equals(known, key, StringComparison.OrdinalIgnoreCase)
                || known.EndsWith("." + key, StringComparison.OrdinalIgnoreCase)));
        return near.Length == 0 ? "" : $" (did you mean {near}?)";
    }

    private static void Check(ServerOptions options)
    {
        if (options.Tls is null && (options.TlsCertificate ?? options.TlsKey ?? options.TlsAuthorities) is not null)
        {
            throw new StartException(
                ExitCode.Configuration, "TLS needs both tls.certificate and tls.ca, which other stores are checked by: "
                    + $"{(options.TlsCertificate is null ? "tls.certificate" : "tls.ca")} is missing");
        }

        if (options.Tls is null && options.TlsOfClients == Ports.CallerCertificate.Client)
        {
            throw new StartException(
                ExitCode.Configuration, "tls.clients is certificate, and without tls.certificate there is no TLS");
        }

        IPEndPoint[] points = [options.ListenClient, options.ListenPeer, options.ListenHttp];
        string[] keys = ["listen.client", "listen.peer", "listen.http"];
        for (int i = 0; i < points.Length; i++)
        {
            if (!IPAddress.IsLoopback(points[i].Address) && !options.AllowPlaintext && options.Tls is null)
            {
                throw new StartException(
                    ExitCode.Configuration,
                    $"{keys[i]} {points[i]} can be reached from outside without TLS: set tls.certificate, or "
                    + "set listen.allowPlaintext and access.allowOpen to true if you want an open cluster");
            }

            for (int j = 0; j < i; j++)
            {
                if (points[i].Equals(points[j]))
                {
                    throw new StartException(ExitCode.Configuration, $"{keys[j]} and {keys[i]} are both {points[i]}");
                }
            }
        }

        string[] advertised = [options.ClientAddress, options.PeerAddress, options.HttpAddress];
        for (int i = 0; i < points.Length; i++)
        {
            if (advertised[i].StartsWith("0.0.0.0:", StringComparison.Ordinal)
                || advertised[i].StartsWith("[::]:", StringComparison.Ordinal))
            {
                throw new StartException(
                    ExitCode.Configuration, $"{keys[i]} is {points[i]}: set {keys[i].Replace("listen", "advertise")} "
                        + "to the address that others should use");
            }
        }

        if (options.Engine == EngineKind.Memory && (options.Join.Count > 0 || options.WaitForInit))
        {
            throw new StartException(
                ExitCode.Configuration, "engine memory serves a cluster of this store alone: it takes no "
                    + "cluster.join and no cluster.founding wait");
        }

        Founders.Check(options);
        CheckLease(options.Store);
        CheckSizes(options);
    }

    private static void CheckLease(Kv.Store.StoreOptions store)
    {
        long electionMs = (long)store.ElectionTicks * store.TickMs;
        if (store.LeaseMs + store.LeaseDriftMs > electionMs)
        {
            throw new StartException(
                ExitCode.Configuration,
                $"raft.leaseMs + raft.leaseDriftMs is {store.LeaseMs + store.LeaseDriftMs}: it must not be above "
                + $"raft.electionTicks × raft.tickMs, {electionMs}");
        }

        if (store.StoreSilenceMs < store.LeaseMs + store.LeaseDriftMs)
        {
            throw new StartException(
                ExitCode.Configuration,
                $"store.silenceMs is {store.StoreSilenceMs}: it must not be below raft.leaseMs + "
                + $"raft.leaseDriftMs, {store.LeaseMs + store.LeaseDriftMs}");
        }

        if (store.LeaseDriftMs * DriftPartMax < store.LeaseMs)
        {
            throw new StartException(
                ExitCode.Configuration,
                $"raft.leaseDriftMs is {store.LeaseDriftMs}: it must be at least a {DriftPartMax}th of raft.leaseMs, "
                + $"{store.LeaseMs}");
        }

        if (store.HeartbeatTicks >= store.ElectionTicks)
        {
            throw new StartException(
                ExitCode.Configuration,
                $"raft.heartbeatTicks is {store.HeartbeatTicks}: it must be below raft.electionTicks, "
                + $"{store.ElectionTicks}");
        }
    }

    private static void CheckSizes(ServerOptions options)
    {
        Kv.Store.StoreOptions store = options.Store;
        if (store.LogBytesTarget > store.LogBytesMax)
        {
            throw new StartException(ExitCode.Configuration, "log.bytesTarget is above log.bytesMax");
        }

        if (store.LogBytesMax < (long)SegmentsMin * options.LogSegmentBytes)
        {
            throw new StartException(
                ExitCode.Configuration,
                $"log.bytesMax is {store.LogBytesMax}: it must be at least {SegmentsMin} × log.segmentBytes, "
                + $"{options.LogSegmentBytes}");
        }

        long writeBytesMax = EntryCodec.WriteBytesMax(store.Limits);
        int entryBytesMax = SharedLogOptions.Default.EntryBytesMax;
        if (writeBytesMax > entryBytesMax)
        {
            throw new StartException(
                ExitCode.Configuration,
                $"limits.batchBytesMax and limits.batchCountMax allow a write of {writeBytesMax} bytes, and the raft "
                + $"log takes at most {entryBytesMax} at once");
        }

        (string Key, long Value)[] bounds =
        [
            ("raft.proposalBytesMax", store.ProposalBytesMax),
            ("raft.proposalBytesPerRegionMax", store.ProposalBytesPerRegionMax),
        ];
        foreach ((string key, long value) in bounds)
        {
            if (value < writeBytesMax)
            {
                throw new StartException(
                    ExitCode.Configuration,
                    $"{key} is {value}: it must not be below a write of limits.batchBytesMax in "
                    + $"limits.batchCountMax mutations, {writeBytesMax}");
            }
        }
    }
}
