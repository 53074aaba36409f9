using Google.Protobuf;
using Kv.Os;
using Kv.Protocol;
using Kv.Protocol.Access;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Server.Ports;

namespace Kv.Server.Options;

/// <summary>Settings that were given, and that other settings or the cluster leave without effect.</summary>
internal static class IdleSettings
{
    public static IEnumerable<(string Key, string Why)> Find(
        ServerOptions options, IdentityRecord identity, Policy policy, FoundingPlan? plan) =>
        from key in options.Given.Keys.Order(StringComparer.Ordinal)
        let why = WhyIdle(key, options, identity, policy, plan)
        where why is not null
        select (key, why);

    private static bool HasBoundaries(FoundingPlan plan, IEnumerable<byte[]> keys) => plan.Regions
        .Select(static region => region.StartKey).ToHashSet()
        .IsSupersetOf(keys.Select(static key => ByteString.CopyFrom(KeySpace.ToInternal(key))));

    private static string? WhyIdle(
        string key, ServerOptions options, IdentityRecord identity, Policy policy, FoundingPlan? plan) =>
        key switch
        {
            "tls.clients" when options is { Tls: null, TlsOfClients: CallerCertificate.Optional } => "TLS is off",
            "tls.peerHosts" when options.Tls is null => "TLS is off",
            "listen.allowPlaintext" when options is { AllowPlaintext: true, Tls: not null } => "all ports use TLS",
            "http.hosts" when options.Tls is not null => "with TLS, the certificate has the store's names",
            "access.auditFile" when policy.Version == 0 => "the cluster has no users or roles yet",
            "access.staleMaxMs" when options.Store.PolicyStaleMsMax > 0 && policy.Mode != AccessMode.On =>
                "access control is not on",
            "cluster.adminTokenFile" when policy.Mode != AccessMode.On =>
                "it applies only to a new cluster, and access control is not on",
            "cluster.initialSplitKeys" when options.Join.Count > 0 => "a store with cluster.join never bootstraps",
            "cluster.founding" when !options.WaitForInit && options.Seeds.Count > 0 =>
                "cluster.founders and cluster.join override it",
            "cluster.founding" when options.Founders.Count > 0 => "the stores bootstrap without 'kvctl cluster init'",
            "cluster.initialSplitKeys" when plan?.Regions.Count > 0 && !HasBoundaries(plan, options.InitialSplitKeys) =>
                "the cluster was bootstrapped with other keys; use 'kvctl region split'",
            "log.keptBytes" when options.Store.LogBytesKept > options.Store.LogBytesMax / 2 =>
                "at most half of log.bytesMax is kept",
            "raft.leaseMs" when (ulong)options.Store.LeaseMs != identity.LeaseMs =>
                $"the cluster was bootstrapped with {identity.LeaseMs}",
            "raft.leaseDriftMs" when (ulong)options.Store.LeaseDriftMs != identity.LeaseDriftMs =>
                $"the cluster was bootstrapped with {identity.LeaseDriftMs}",
            "memory.hugePages" when options.UsesHugePages && !HugePages.AreOffered() => "the kernel offers none",
            "data" or "rocksdb.cacheBytes" or "disk.fullBytes" or "disk.crowdedBytes" or "recovery.acceptOldCopy"
                or "rocksdb.blobBytesMin" or "rocksdb.wal"
                when options.Engine == EngineKind.Memory => "engine memory keeps nothing on disk",
            _ => null,
        };
}
