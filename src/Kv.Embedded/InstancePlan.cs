using System.Reflection;
using Kv.Client;
using Kv.Protocol;
using Microsoft.Extensions.Configuration;

namespace Kv.Embedded;

/// <summary>What the configuration makes of this instance: a member with a store, or only a client.</summary>
internal sealed record InstancePlan
{
    public const string Section = "KvStore";

    private const string DevelopmentFolder = ".kvstore";

    private static readonly string[] Required = ["Data", "Self", "Members"];
    private static readonly string[] OwnKeys =
        [.. Required, "FinalizeVersion", "Labels", TemporaryUse.Key, StoreOnlyStart.Key];

    /// <summary>
    /// The settings that a temporary store leaves out: they name the deployment's machines and files.
    /// </summary>
    private static readonly string[] DeploymentKeys =
    [
        "data", "tls", "listen", "advertise", "access", "engine", "stop", "recovery", "disk", "rocksdb", "log",
        "cluster.join", "cluster.founders", "cluster.founding", "cluster.adminTokenFile",
    ];

    /// <summary>The release of this package and of its store, such as 0.4.0.</summary>
    public static string Release { get; } = typeof(InstancePlan).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    /// <summary>The client addresses of all members, this instance's first.</summary>
    public required IReadOnlyList<string> Seeds { get; init; }

    /// <summary>Null = this instance is not a member.</summary>
    public required StoreSettings? Store { get; init; }

    /// <summary>Relative paths in the settings start here.</summary>
    public required string BaseFolder { get; init; }

    /// <summary>The files with which the application's client calls the stores; null = they have no TLS.</summary>
    public KvTlsOptions? Tls { get; init; }

    /// <summary>The ports that were chosen for the store; null = the configuration names them.</summary>
    public PortClaim? Ports { get; init; }

    /// <exception cref="InvalidOperationException">A setting is missing or wrong.</exception>
    public static InstancePlan Read(IConfigurationSection section, bool isDevelopment, string baseFolder)
    {
        string? Value(string key) => StoreSettings.TextOf(section.GetSection(key));
        if (isDevelopment && Value("Members") is null)
        {
            return Private(Value("Data") ?? MakeDevelopmentFolder(baseFolder), baseFolder, section);
        }

        // A guess would make three instances three clusters, on disks that the next deployment deletes.
        if (Required.Where(key => Value(key) is null).ToArray() is [_, ..] missing)
        {
            throw new InvalidOperationException(
                $"KvStore needs {string.Join(" and ", missing.Select(static key => $"{Section}:{key}"))}: a "
                    + "persistent directory (Data), this instance's name (Self) and the names of all instances with a "
                    + "store (Members). Only the environment Development runs without them. For a separate cluster, "
                    + "set the connection string 'Kv'. For a test or a tool, "
                    + $"{Section}:{TemporaryUse.Key}=true gives a store that loses its data at the exit");
        }

        MemberAddress[] members =
        [
            .. Value("Members")!.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Select(static text => Parse(text, "Members")),
        ];
        MemberAddress? self = FindSelf(Value("Self")!, members);
        StoreSettings settings = SettingsOf(section, Value("Data")!, baseFolder);
        if (self is not null)
        {
            AddAddresses(settings, self);
            string founders = string.Join(',', members.Select(static member => member.Peer));
            settings.Add("cluster.founders", founders, $"{Section}:Members (as peer addresses)");
        }

        // The members' certificates are the application's own, so closing the cluster with them takes no further step.
        bool isOpen = StoreSettings.FlagOf(section.GetSection("Access:AllowOpen")) == true;
        if (!isOpen && settings.Find("tls.ca") is not null && !members.All(static member => member.IsLoopback))
        {
            settings.Add("tls.clients", "certificate");
        }

        return new InstancePlan
        {
            Seeds = [.. members.OrderBy(member => member != self).Select(static member => member.Client)],
            Store = self is null ? null : settings,
            BaseFolder = baseFolder,
            Tls = TlsOf(settings, baseFolder),
        };
    }

    /// <summary>A cluster of one store, on free loopback ports.</summary>
    public static InstancePlan Private(string data, string baseFolder, IConfigurationSection? section = null)
    {
        StoreSettings settings = SettingsOf(section, data, baseFolder);
        if (section is not null && section.GetSection("Listen").GetChildren().Any(IsAddress))
        {
            throw new InvalidOperationException(
                $"{Section}:Listen needs {Section}:Members; for fixed ports, set Self and Members to 127.0.0.1:7400");
        }

        return OnFreePorts(settings, baseFolder);

        static bool IsAddress(IConfigurationSection setting) =>
            !setting.Key.Equals("AllowPlaintext", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>A cluster of one store in memory, with the application's limits and regions.</summary>
    public static InstancePlan Temporary(IConfigurationSection section, string baseFolder)
    {
        var settings = new StoreSettings();
        AddConfigured(settings, section);
        settings.RemoveAll(DeploymentKeys);
        settings.Add("engine", "memory");
        settings.Add("log.segmentBytes", "4MiB");
        settings.Add("log.bytesTarget", "16MiB");
        return OnFreePorts(settings, baseFolder);
    }

    private static InstancePlan OnFreePorts(StoreSettings settings, string baseFolder)
    {
        var ports = PortClaim.Take();
        AddAddresses(settings, ports.Address);
        return new InstancePlan
        {
            Seeds = [ports.Address.Client],
            Store = settings,
            BaseFolder = baseFolder,
            Tls = TlsOf(settings, baseFolder),
            Ports = ports,
        };
    }

    /// <summary>Where clients need a certificate, the application shows that of its store.</summary>
    private static KvTlsOptions? TlsOf(StoreSettings settings, string baseFolder)
    {
        string? PathOf(string key) => settings.Find(key) is { } path ? Path.GetFullPath(path, baseFolder) : null;
        KvTlsOptions? tls = PathOf("tls.ca") is { } ca ? new KvTlsOptions { CaFile = ca } : null;
        return tls is not null && "certificate".Equals(settings.Find("tls.clients"), StringComparison.OrdinalIgnoreCase)
            ? tls with { CertificateFile = PathOf("tls.certificate"), KeyFile = PathOf("tls.key") }
            : tls;
    }

    private static string MakeDevelopmentFolder(string baseFolder)
    {
        string folder = Path.GetFullPath(DevelopmentFolder, baseFolder);
        try
        {
            Directory.CreateDirectory(folder);
            GitIgnore.AddTo(folder);
            return Path.Combine(folder, "data");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidOperationException(
                $"KvStore cannot create the directory {folder}: {e.Message.TrimEnd('.')}; set {Section}:Data to a "
                    + "directory that this user may write",
                e);
        }
    }

    private static MemberAddress Parse(string text, string key) => MemberAddress.Parse(text)
        ?? throw new InvalidOperationException(
            $"{Section}:{key}: '{text}' is neither a host nor host:port with a port from 1 to {MemberAddress.PortMax}");

    private static MemberAddress? FindSelf(string text, MemberAddress[] members)
    {
        if (members.FirstOrDefault(member => members.Count(member.Equals) > 1) is { } repeated)
        {
            throw new InvalidOperationException($"{Section}:Members names {repeated.Client} more than once");
        }

        if (members.Length % 2 == 0)
        {
            throw new InvalidOperationException(
                $"{Section}:Members has {members.Length} entries; it needs an odd number");
        }

        if (members.FirstOrDefault(member => members.Any(member.SharesAPortWith)) is { } crowded)
        {
            throw new InvalidOperationException(
                $"{Section}:Members: {crowded.Client} is too close to another member; each takes "
                    + $"{MemberAddress.PortCount} consecutive ports");
        }

        MemberAddress self = Parse(text, "Self");
        bool hasPort = text.Contains(':') && !text.EndsWith(']');
        MemberAddress[] named =
            [.. members.Where(member => member.IsNamed(self.Host) && (!hasPort || member.Port == self.Port))];
        return named.Length <= 1
            ? named.SingleOrDefault()
            : throw new InvalidOperationException(
                $"{Section}:Self is '{text}', which fits several members; write it as it is in {Section}:Members");
    }

    private static StoreSettings SettingsOf(IConfigurationSection? section, string data, string baseFolder)
    {
        var settings = new StoreSettings();
        settings.Add("data", data, section is null ? "the argument 'directory'" : $"{Section}:Data");
        AddConfigured(settings, section);
        settings.ExpandPaths(baseFolder);
        if (section is not null)
        {
            RequireOutsideWebRoot(Path.GetFullPath(settings.Find("data")!, baseFolder), baseFolder);
        }

        return settings;
    }

    /// <summary>A directory that exists already stays in use, because it may hold data.</summary>
    private static void RequireOutsideWebRoot(string data, string baseFolder)
    {
        string webRoot = Path.GetFullPath("wwwroot", baseFolder) + Path.DirectorySeparatorChar;
        if (data.StartsWith(webRoot, StringComparison.Ordinal) && !Directory.Exists(data))
        {
            throw new InvalidOperationException(
                $"{Section}:Data is {data}, whose files the application would serve to anyone; use a directory outside "
                    + "wwwroot");
        }
    }

    private static void AddConfigured(StoreSettings settings, IConfigurationSection? section)
    {
        settings.Add("logging.format", "json");
        foreach (IConfigurationSection child in section?.GetChildren() ?? [])
        {
            if (!OwnKeys.Contains(child.Key, StringComparer.OrdinalIgnoreCase))
            {
                settings.Add(child.Key, child);
            }
        }

        // The store shares memory and cores with the application.
        settings.Add("memory.bytesMax", "512MiB");
        settings.Add("cpu.scheduling", "normal");
        settings.Add("labels", LabelsOf(section), $"{Section}:Labels");
    }

    /// <summary>Without the hold, a package update would finalize itself, and no rollback could start.</summary>
    private static string LabelsOf(IConfigurationSection? section)
    {
        string? labels = section is null ? null : StoreSettings.TextOf(section.GetSection("Labels"));
        string? finalized = section?["FinalizeVersion"]?.Trim();
        if (!string.IsNullOrEmpty(finalized) && !Version.TryParse(finalized.Split('-')[0], out _))
        {
            throw new InvalidOperationException(
                $"{Section}:FinalizeVersion is '{finalized}', which is no release such as {Release}");
        }

        // A single store without a configuration has no rolling deployment, and nobody who would finalize it.
        bool holds = finalized != Release && section?.GetSection("Members").Exists() == true;
        return holds ? $"{labels},{ProtocolVersion.HoldLabel}={ProtocolVersion.EmbeddedHold}" : labels ?? "";
    }

    private static void AddAddresses(StoreSettings settings, MemberAddress self)
    {
        string[] ports = ["client", "peer", "http"];
        for (int offset = 0; offset < ports.Length; offset++)
        {
            if (settings.Find($"listen.{ports[offset]}") is { } given && MemberAddress.Parse(given)?.Port is { } port
                && port != self.Port + offset)
            {
                throw new InvalidOperationException(
                    $"{Section}:Listen:{ports[offset]} is {given}, but {Section}:Members puts that port at "
                        + $"{self.At(self.Host, offset)}; change the port there");
            }

            settings.Add($"listen.{ports[offset]}", self.At(self.ListenHost, offset));
            settings.Add($"advertise.{ports[offset]}", self.At(self.Host, offset));
        }
    }
}
