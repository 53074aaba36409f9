using System.Text;
using System.Text.Json;
using Kv.Client;
using Microsoft.Extensions.Logging;

namespace Kv.Orleans.Clustering;

/// <summary>
/// The membership table. Every read is linearizable, or a silo could miss that it was declared dead. Heartbeats have
/// keys of their own, so that they neither overwrite a status nor make a join conflict.
/// </summary>
internal sealed class MembershipTable(KeySpace keys, string ownCluster, ILogger log) : IMembershipTable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    private readonly string _tableKey = TableKey(keys, ownCluster);
    private readonly string _heartbeatPrefix = HeartbeatPrefix(keys, ownCluster);

    /// <summary>
    /// Waits for the cluster: the first embedded silo starts before there is a quorum. It also waits for a missing
    /// right, which nobody could grant if the silos took their embedded stores down.
    /// </summary>
    public async Task InitializeMembershipTableAsync(
        bool tryInitTableVersion, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            try
            {
                // An absent key is an empty table, so there is nothing to create.
                await ReadTableAsync(cancellationToken);
                return;
            }
            catch (KvException e) when (e is KvTimeoutException or KvUnavailableException or KvAccessDeniedException)
            {
                log.LogWarning("Orleans waits for the KvStore cluster with its membership table: {Reason}", e.Message);
                await Task.Delay(RetryPause, cancellationToken);
            }
        }
    }

    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken = default)
    {
        Dictionary<string, DateTime> heartbeats = await ReadHeartbeatsAsync(cancellationToken);
        StoredMembership table = await ReadTableAsync(cancellationToken);
        return new MembershipTableData(
            [.. table.Silos.Select(silo => Tuple.Create(silo.WithHeartbeat(heartbeats).ToEntry(), silo.ETag))],
            new TableVersion(table.Version, table.ETag));
    }

    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken = default)
    {
        MembershipTableData all = await ReadAllAsync(cancellationToken);
        return all.TryGet(
            key) is { } row ? new MembershipTableData(row, all.Version) : new MembershipTableData(all.Version);
    }

    public Task<bool> InsertRowAsync(
        MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken = default) => ChangeAsync(
        table => table.ETag == tableVersion.VersionEtag && table.Find(entry.SiloAddress) is null
            ? table.With(entry, tableVersion.Version)
            : null,
        cancellationToken);

    /// <summary>Every change of a row changes the table's ETag, so the row's own needs no check.</summary>
    public Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            table => table.ETag == tableVersion.VersionEtag && table.Find(entry.SiloAddress) is not null
                ? table.With(entry, tableVersion.Version)
                : null,
            cancellationToken);

    public async Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken = default)
    {
        string time = JsonSerializer.Serialize(entry.IAmAliveTime, StoredJson.Default.DateTime);
        await keys.Client.PutAsync(HeartbeatKey(entry.SiloAddress.ToParsableString()), time, cancellationToken);
    }

    public async Task CleanupDefunctSiloEntriesAsync(
        DateTimeOffset beforeDate, CancellationToken cancellationToken = default)
    {
        DateTime before = beforeDate.UtcDateTime;
        Dictionary<string, DateTime> heartbeats = await ReadHeartbeatsAsync(cancellationToken);
        StoredSilo[] kept = [];
        await ChangeAsync(
            table =>
            {
                kept = [.. table.Silos.Where(silo => !silo.WithHeartbeat(heartbeats).IsDefunctSince(before))];
                return kept.Length < table.Silos.Count ? table with { Silos = kept } : null;
            },
            cancellationToken);

        foreach (string unlisted in
            heartbeats.Keys.Except(kept.Select(static silo => silo.Address), StringComparer.Ordinal))
        {
            await keys.Client.DeleteAsync(HeartbeatKey(unlisted), cancellationToken);
        }
    }

    public async Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken = default)
    {
        await keys.Client.DeleteAsync(TableKey(keys, clusterId), cancellationToken);
        await foreach (KeyValueEntry row in
            keys.Client.ScanPrefixAsync(HeartbeatPrefix(keys, clusterId), cancellationToken))
        {
            await keys.Client.DeleteAsync(row.Key, cancellationToken);
        }
    }

    // The obsolete methods, which the interface still requires.
    Task IMembershipTable.InitializeMembershipTable(bool tryInitTableVersion) =>
        InitializeMembershipTableAsync(tryInitTableVersion);

    Task<MembershipTableData> IMembershipTable.ReadAll() => ReadAllAsync();

    Task<MembershipTableData> IMembershipTable.ReadRow(SiloAddress key) => ReadRowAsync(key);

    Task<bool> IMembershipTable.InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        InsertRowAsync(entry, tableVersion);

    Task<bool> IMembershipTable.UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion);

    Task IMembershipTable.UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry);

    Task IMembershipTable.CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        CleanupDefunctSiloEntriesAsync(beforeDate);

    Task IMembershipTable.DeleteMembershipTableEntries(string clusterId) =>
        DeleteMembershipTableEntriesAsync(clusterId);

    private static string TableKey(KeySpace keys, string cluster) => keys.KeyOf($"members/{KeySpace.Escape(cluster)}");

    private static string HeartbeatPrefix(KeySpace keys, string cluster) =>
        keys.KeyOf($"alive/{KeySpace.Escape(cluster)}/");

    private string HeartbeatKey(string address) => _heartbeatPrefix + KeySpace.Escape(address);

    private StoredMembership Parse(byte[]? value) =>
        value is null ? StoredMembership.Empty : StoredJson.Read(_tableKey, value, StoredJson.Default.StoredMembership);

    private async Task<StoredMembership> ReadTableAsync(CancellationToken cancellationToken) =>
        Parse(await keys.Client.GetAsync(_tableKey, cancellationToken));

    /// <summary>The last heartbeat of each address, whether or not the table lists it.</summary>
    private async Task<Dictionary<string, DateTime>> ReadHeartbeatsAsync(CancellationToken cancellationToken)
    {
        Dictionary<string, DateTime> heartbeats = new(StringComparer.Ordinal);
        await foreach (KeyValueEntry row in keys.Client.ScanPrefixAsync(_heartbeatPrefix, cancellationToken))
        {
            string address = Encoding.UTF8.GetString(KeySpace.Unescape(row.KeyText[_heartbeatPrefix.Length..]));
            heartbeats[address] = StoredJson.Read(row.KeyText, row.Value.Span, StoredJson.Default.DateTime);
        }

        return heartbeats;
    }

    /// <summary>Replaces the table atomically. Returns false if <paramref name="change"/> declines with null.</summary>
    private async Task<bool> ChangeAsync(
        Func<StoredMembership, StoredMembership?> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            ValueWithRevision? stored = await keys.Client.GetWithRevisionAsync(_tableKey, cancellationToken);
            if (change(Parse(stored?.Value)) is not { } next)
            {
                return false;
            }

            KvExpectation unchanged =
                stored is { } found ? KvExpectation.Revision(found.Revision) : KvExpectation.Absent;
            string value = JsonSerializer.Serialize(next, StoredJson.Default.StoredMembership);
            if ((await keys.Client.CompareAndPutAsync(_tableKey, unchanged, value, cancellationToken)).Applied)
            {
                return true;
            }
        }
    }
}
