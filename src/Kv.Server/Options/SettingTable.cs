// Owns the list of all settings: any other name is rejected. docs/reference/settings.md and config/ list the same
// keys, and a test compares them.
using System.Globalization;
using System.Text;
using Kv.Base;
using Kv.Os;
using Kv.Placement;
using Kv.Protocol;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Options;

internal static class SettingTable
{
    private const long Mebi = 1L << 20;
    private const long Gibi = 1L << 30;
    private const int SplitKeysBytesMax = 64 << 20;

    public static readonly IReadOnlyList<Setting> All =
    [
        One("listen.client", "address and port for clients (gRPC)", (o, v) =>
            o with { ListenClient = SettingText.Listen(v) }),
        One("listen.peer", "address and port for other stores (gRPC)", (o, v) =>
            o with { ListenPeer = SettingText.Listen(v) }),
        One("listen.http", "address and port for status and metrics (HTTP)",
            (o, v) => o with { ListenHttp = SettingText.Listen(v) }),
        One("listen.allowPlaintext", "listen beyond loopback without TLS; needs access.allowOpen",
            (o, v) => o with { AllowPlaintext = SettingText.Flag(v) }),
        One("transport.clients", "framed: the .NET client may use a framed stream; grpc: only gRPC",
            (o, v) => o with { FramesClients = SettingText.OneOf(v, "framed", "grpc") == "framed" }),
        One("transport.peers", "framed: raft appends may use a framed stream; grpc: only gRPC",
            (o, v) => o with { FramesPeers = SettingText.OneOf(v, "framed", "grpc") == "framed" }),
        One("http.api", "serve reads and writes under /v1 on the HTTP port",
            (o, v) => o with { HasHttpApi = SettingText.Flag(v) }),
        Many("http.hosts", "further names by which the HTTP port may be called without TLS",
            (o, v) => o with { HttpHosts = [.. v.Select(Host)] }),
        One("tls.certificate", "PEM file with this store's certificate: TLS on all ports",
            (o, v) => o with { TlsCertificate = LocalPath(v, "a file") }),
        One("tls.key", "PEM file with the private key, if it is not in the certificate file",
            (o, v) => o with { TlsKey = LocalPath(v, "a file") }),
        One("tls.ca", "PEM file with the CAs of stores and clients",
            (o, v) => o with { TlsAuthorities = LocalPath(v, "a file") }),
        One("tls.clients", "open: clients show no certificate; optional: they may; certificate: they must",
            (o, v) => o with
            {
                TlsOfClients = SettingText.OneOf(v, "open", "optional", "certificate") switch
                {
                    "open" => Ports.CallerCertificate.None,
                    "optional" => Ports.CallerCertificate.Optional,
                    _ => Ports.CallerCertificate.Client,
                },
            }),
        One("access.allowOpen", "serve other machines without client certificates and without access control",
            (o, v) => o with { AllowOpen = SettingText.Flag(v) }),
        One("access.auditFile", "the audit log", (o, v) => o with { AuditFile = LocalPath(v, "a file") }),
        One("access.staleMaxMs", "in mode on, serve no data after so long without placement; 0 = no limit",
            (o, v) => o with { Store = o.Store with { PolicyStaleMsMax = SettingText.Ms(v, 0, int.MaxValue) } }),
        Many("tls.peerHosts", "hosts of joining or moved stores whose certificates have no extended key usage",
            (o, v) => o with { TlsPeerHosts = [.. v.Select(Host)] }),
        One("advertise.client", "address advertised to clients", (o, v) =>
            o with { AdvertiseClient = SettingText.Address(v) }),
        One("advertise.peer", "address advertised to other stores", (o, v) =>
            o with { AdvertisePeer = SettingText.Address(v) }),
        One("advertise.http", "address advertised for status and metrics", (o, v) =>
            o with { AdvertiseHttp = SettingText.Address(v) }),
        One("data", "the data directory", (o, v) => o with { Data = LocalPath(v, "a directory") }),
        One("engine", "rocksdb or memory", (o, v) => o with
        {
            Engine = SettingText.OneOf(v, "rocksdb", "memory") == "memory" ? EngineKind.Memory : EngineKind.RocksDb,
        }),
        Many("cluster.founders", "peer addresses of the stores that bootstrap the cluster; other stores join them",
            (o, v) => o with { Founders = Founders.Parse(v) }),
        One("cluster.adminTokenFile", "bootstraps with access control on, and this token for the user root",
            (o, v) => o with { AdminTokenFile = LocalPath(v, "a file") }),
        Many("cluster.join", "peer addresses of stores to join", (o, v) =>
            o with { Join = [.. v.Select(SettingText.Address)] }),
        One("cluster.founding", "auto: an empty store bootstraps a single-store cluster; wait: it waits for init",
            (o, v) => o with { WaitForInit = SettingText.OneOf(v, "auto", "wait") == "wait" }),
        Many("cluster.initialSplitKeys", "initial region boundaries: keys, or one @file with a key per line",
            (o, v) => o with { InitialSplitKeys = SplitKeys(v) }),
        Many("labels", "name=value labels of this store", (o, v) => o with { Labels = Labels(v) }),
        One("logging.level", "trace, debug, info, warn or error", (o, v) => o with { LogLevel = Level(v) }),
        One("logging.format", "text or json", (o, v) =>
            o with { LogAsJson = SettingText.OneOf(v, "text", "json") == "json" }),
        One("logging.slowMs", "requests that take this long are logged with their stages; 0 = none",
            (o, v) => o with { SlowRequestMs = SettingText.Ms(v, 0, 600_000) }),
        One("stop.quorumWaitMs", "longest wait during a shutdown until no region needs this store for its quorum",
            (o, v) => o with { QuorumWaitMs = (int)SettingText.Ms(v, 0, 86_400_000) }),
        One("stop.drainMs", "longest wait for leader transfers during a shutdown",
            (o, v) => o with { DrainTimeoutMs = (int)SettingText.Ms(v, 0, 600_000) }),
        One("pipeline.inFlightMax", "requests in flight per stream",
            (o, v) => o with { PipelineInFlightMax = (int)SettingText.Count(v, 1, 1_000_000) }),
        One("pipeline.waitingBytesMax", "unread responses per client; beyond this the client is disconnected",
            (o, v) => o with { PipelineWaitingBytesMax = SettingText.Bytes(v, Mebi, 4 * Gibi) }),
        One("rocksdb.cacheBytes", "block cache; 0 = a share of memory.bytesMax", (o, v) =>
            o with { RocksDbCacheBytes = v == "0" ? 0 : SettingText.Bytes(v, Mebi, 1_024 * Gibi) }),
        One("rocksdb.blobBytesMin", "values of this size go into blob files, once they are most writes; 0 = never",
            (o, v) => o with { BlobBytesMin = v == "0" ? 0 : SettingText.Bytes(v, 512, 8 * Mebi) }),
        One("rocksdb.wal", "auto: under heavy writes, only the raft log logs them; always: RocksDB does too", (o, v) =>
            o with { MaySkipWal = SettingText.OneOf(v, "auto", "always") == "auto" }),
        One("cpu.scheduling", "batch: highest throughput on dedicated cores; normal: lower latency on shared cores",
            (o, v) => o with { UsesBatchClass = SettingText.OneOf(v, "batch", "normal") == "batch" }),
        One("memory.bytesMax", "memory budget of the process; 0 = the limit of its cgroup, or the machine's memory",
            (o, v) => o with { MemoryBytesMax = v == "0" ? 0 : SettingText.Bytes(v, MemoryBudget.BytesMin, 1L << 50) }),
        One("memory.hugePages", "move memory that is in use onto huge pages, where the kernel offers them",
            (o, v) => o with { UsesHugePages = SettingText.Flag(v) }),
        One("recovery.acceptOldCopy",
            "start a data directory that was rejected as an older copy or as lost; its replicas do not vote",
            (o, v) => o with { Store = o.Store with { AcceptsOldCopy = SettingText.Flag(v) } }),
        One("watch.keepMs", "time for which a region remembers deletes for a watcher that is away", (o, v) =>
            o with { Store = o.Store with { WatchKeepMs = SettingText.Ms(v, 10_000, 7 * 86_400_000) } }),
        One("compare.intervalMs", "interval of each region's consistency check; 0 = never",
            (o, v) => o with { Store = o.Store with { CompareIntervalMs = SettingText.Ms(v, 0, int.MaxValue) } }),
        One("compare.bytesPerSecond", "read rate of consistency checks", (o, v) =>
            o with { Store = o.Store with { CompareBytesPerSecond = SettingText.Bytes(v, 64 << 10, Gibi) } }),
        One("log.segmentBytes", "length of a raft log segment",
            (o, v) => o with { LogSegmentBytes = (int)SettingText.Bytes(v, 64 << 10, Gibi) }),
        One("disk.fullBytes", "free space below which a store is full, even if log and engine need less",
            (o, v) => o with { Store = o.Store with { DiskFullBytes = SettingText.Bytes(v, 0, 1_024 * Gibi) } }),
        One("disk.crowdedBytes", "free space below which a store gets no new replicas; 0 = a 20th of the volume",
            (o, v) => o with { Store = o.Store with { DiskCrowdedBytes = SettingText.Bytes(v, 0, 1_024 * Gibi) } }),
        .. PlacementSetting.All.Select(static setting => One(setting.Name, setting.Help, (o, v) => o with
        {
            Placement = setting.With(o.Placement, SettingText.Of(setting, v)),
        })),
        .. Limits(),
        .. StoreSettings(),
    ];

    private static IEnumerable<Setting> Limits() =>
    [
        Limit("limits.keyBytesMax", "longest key that can be written", 1, Protocol.Limits.KeyBytesCeiling,
            static (l, v) => l with { KeyBytesMax = (int)v }),
        Limit("limits.valueBytesMax", "longest value", 1, Protocol.Limits.ValueBytesCeiling,
            static (l, v) => l with { ValueBytesMax = (int)v }),
        Limit("limits.batchBytesMax", "bytes of one write", 1_024, Protocol.Limits.Ceilings.BatchBytesMax,
            static (l, v) => l with { BatchBytesMax = (int)v }),
        Size("limits.rewriteBytesMax", "stored values that one write's appends and touches rewrite", 16 * Mebi,
            16 * Gibi, static (s, v) => s with { RewriteBytesMax = v }),
        Limit("limits.scanPageBytesMax", "bytes of one page of a scan or multi-get", 1_024, 3 * Mebi,
            static (l, v) => l with { ScanPageBytesMax = (int)v }),
        Limit("limits.messageBytesMax", "largest message on the client port", 64 << 10, 256 * Mebi,
            static (l, v) => l with { MessageBytesMax = (int)v }),
        One("limits.batchCountMax", "mutations of one write", (o, v) => WithLimits(
            o, l => l with { BatchCountMax = (int)SettingText.Count(v, 1, Protocol.Limits.Ceilings.BatchCountMax) })),
        One("limits.multiGetCountMax", "keys of one multi-get", (o, v) => WithLimits(o, l => l with
        {
            MultiGetCountMax = (int)SettingText.Count(v, 1, Protocol.Limits.Ceilings.MultiGetCountMax),
        })),
        One("limits.scanPageRowsMax", "rows of one scan page", (o, v) =>
            WithLimits(o, l => l with { ScanPageRowsMax = (int)SettingText.Count(v, 1, 1_000_000) })),
        One("limits.pipelineCountMax", "requests in one message of a pipeline", (o, v) =>
            WithLimits(o, l => l with { PipelineCountMax = (int)SettingText.Count(v, 1, 1_000_000) })),
    ];

    private static IEnumerable<Setting> StoreSettings() =>
    [
        Time("raft.tickMs", "length of a raft tick", 10, 10_000, static (s, v) => s with { TickMs = (int)v }),
        Number("raft.electionTicks", "ticks without a leader before an election", 3, 1_000,
            static (s, v) => s with { ElectionTicks = (int)v }),
        Number("raft.heartbeatTicks", "ticks between a leader's heartbeats", 1, 100,
            static (s, v) => s with { HeartbeatTicks = (int)v }),
        Time("raft.leaseMs", "duration of the leader lease; fixed at bootstrap", 50, 60_000,
            static (s, v) => s with { LeaseMs = v }),
        Time("raft.leaseDriftMs", "clock drift allowed within a lease; fixed at bootstrap", 5, 10_000,
            static (s, v) => s with { LeaseDriftMs = v }),
        Time("raft.sleepAfterMs", "quiet time after which a region sleeps", 100, 3_600_000,
            static (s, v) => s with { SleepAfterMs = (int)v }),
        Size("raft.proposalBytesMax", "proposals of all regions not yet applied", Mebi, 16 * Gibi,
            static (s, v) => s with { ProposalBytesMax = v }),
        Size("raft.proposalBytesPerRegionMax", "proposals of one region not yet applied", Mebi, 16 * Gibi,
            static (s, v) => s with { ProposalBytesPerRegionMax = v }),
        Size("raft.entryBytesTarget", "target size of a raft log entry", 1_024, Mebi, static (s, v) =>
            s with { EntryBytesTarget = (int)v }),
        Number("raft.requestsWaitingMax", "requests waiting for the raft loop", 1, 10_000_000,
            static (s, v) => s with { RequestsWaitingMax = (int)v }),
        Number("raft.readsWaitingMax", "reads waiting for each read loop", 1, 1_000_000,
            static (s, v) => s with { ReadsWaitingMax = (int)v }),
        Number("store.readLoops", "read loops, for scans and for gets from the disk", 1, 256,
            static (s, v) => s with { ReadLoops = (int)v }),
        Number("store.applyLoops", "apply loops, each for a part of the regions", 1, StoreOptions.ApplyLoopsMax,
            static (s, v) => s with { ApplyLoops = (int)v }),
        Time("store.heartbeatMs", "interval of heartbeats between stores", 20, 10_000, static (s, v) =>
            s with { StoreHeartbeatMs = (int)v }),
        Time("store.silenceMs", "time without heartbeats after which a store counts as unreachable", 100, 600_000,
            static (s, v) => s with { StoreSilenceMs = (int)v }),
        Time("store.requestTimeoutMs", "timeout of a request without a deadline", 10, 600_000, static (s, v) =>
            s with { RequestTimeoutMs = (int)v }),
        Size("log.keptBytes", "raft log size that is kept for unreachable stores", Mebi, 1_024 * Gibi,
            static (s, v) => s with { LogBytesKept = v }),
        Size("log.bytesTarget", "size that the raft log is purged towards", Mebi, 1_024 * Gibi, static (s, v) =>
            s with { LogBytesTarget = v }),
        Size("log.bytesMax", "raft log size above which writes are rejected", 4 * Mebi, 4_096 * Gibi,
            static (s, v) => s with { LogBytesMax = v }),
        Number("snapshot.sendsMax", "snapshots of regions sent at once", 1, 1_000,
            static (s, v) => s with { SnapshotSendsMax = (int)v }),
        Number("snapshot.receivesMax", "snapshots of regions received at once", 1, 1_000,
            static (s, v) => s with { SnapshotReceivesMax = (int)v }),
        Size("snapshot.bytesPerSecond", "rate of all snapshots sent together", Mebi, 1_024 * Gibi,
            static (s, v) => s with { SnapshotBytesPerSecond = v }),
    ];

    private static Setting One(string key, string help, Func<ServerOptions, string, ServerOptions> apply) =>
        new(key, help, IsList: false, (options, values) => apply(options, values[0]));

    private static Setting Many(string key, string help, Func<ServerOptions, IReadOnlyList<string>,
        ServerOptions> apply) =>
        new(key, help, IsList: true, apply);

    private static Setting Time(string key, string help, long min, long max, Func<StoreOptions, long,
        StoreOptions> apply) =>
        One(key, help, (o, v) => o with { Store = apply(o.Store, SettingText.Ms(v, min, max)) });

    private static Setting Number(string key, string help, long min, long max, Func<StoreOptions, long,
        StoreOptions> apply) =>
        One(key, help, (o, v) => o with { Store = apply(o.Store, SettingText.Count(v, min, max)) });

    private static Setting Size(string key, string help, long min, long max, Func<StoreOptions, long,
        StoreOptions> apply) =>
        One(key, help, (o, v) => o with { Store = apply(o.Store, SettingText.Bytes(v, min, max)) });

    private static Setting Limit(string key, string help, long min, long max, Func<Limits, long, Limits> apply) =>
        One(key, help, (o, v) => WithLimits(o, l => apply(l, SettingText.Bytes(v, min, max))));

    private static ServerOptions WithLimits(ServerOptions options, Func<Limits, Limits> apply) =>
        options with { Store = options.Store with { Limits = apply(options.Store.Limits) } };

    private static string LocalPath(string text, string what)
    {
        if (text.Split("://") is [{ } scheme, _, ..] && Uri.CheckSchemeName(scheme))
        {
            throw new FormatException($"{what} on this machine, not a URL");
        }

        return text.Length > 0 ? TypedPath.Expand(text, Environment.CurrentDirectory) : throw new FormatException(what);
    }

    private static string Host(string text) => Uri.CheckHostName(text) != UriHostNameType.Unknown
        ? text
        : throw new FormatException("host names and IP addresses, without ports");

    public static LogLevel Level(string text) =>
        SettingText.OneOf(text, "trace", "debug", "info", "warn", "error") switch
        {
            "trace" => LogLevel.Trace,
            "debug" => LogLevel.Debug,
            "info" => LogLevel.Information,
            "warn" => LogLevel.Warning,
            _ => LogLevel.Error,
        };

    private static Dictionary<string, string> Labels(IReadOnlyList<string> values)
    {
        var labels = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string value in values)
        {
            int equals = value.IndexOf('=');
            if (equals <= 0 || !labels.TryAdd(value[..equals], value[(equals + 1)..]))
            {
                throw new FormatException("name=value, each name once");
            }
        }

        return labels;
    }

    private static List<byte[]> SplitKeys(IReadOnlyList<string> values)
    {
        if (values is [['@', .. string path]])
        {
            try
            {
                string text = CommonFiles.ReadStrictText(path, SplitKeysBytesMax);
                values =
                [
                    .. StrictText.Lines(text)
                        .Select(static line => line.StartsWith("text:", StringComparison.Ordinal) ? line : line.Trim())
                        .Where(static line => line.Length > 0),
                ];
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
            {
                throw new FormatException($"keys, or @ and a file that can be read ({e.Message})", e);
            }
        }

        return [.. values.Select(Key)];
    }

    private static byte[] Key(string text)
    {
        try
        {
            byte[] key = text.StartsWith("0x", StringComparison.Ordinal) ? Convert.FromHexString(text.AsSpan(2))
                : text.StartsWith("b64:", StringComparison.Ordinal) ? Convert.FromBase64String(text[4..])
                : Encoding.UTF8.GetBytes(text.StartsWith("text:", StringComparison.Ordinal) ? text[5..] : text);
            return key.Length is > 0 and <= Protocol.Limits.KeyBytesCeiling ? key : throw new FormatException();
        }
        catch (FormatException e)
        {
            throw new FormatException(string.Create(
                CultureInfo.InvariantCulture,
                $"keys of 1 to {Protocol.Limits.KeyBytesCeiling} bytes as text, 0x…, b64:… or text:…"), e);
        }
    }
}
