using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;

namespace Kv.Recovery.Standby;

/// <summary>A real cluster as the standby.</summary>
internal sealed class ClusterStandby(IKvData data, KvAdmin admin, TimeProvider clock) : IStandby
{
    private const int SequencesAtOnceMax = 32;
    private const int LeasesAtOnceMax = 256;

    private readonly IKvClient _client = data.Client;

    public RowLimits Limits => RowLimits.Of(_client);

    public Protocol.Limits StoreLimits => KvClient.Inside(_client)!.Limits;

    public WriteSwitch Modes { get; } = WriteSwitch.Of(data.Client);

    public async Task<ulong> GetClusterIdAsync(CancellationToken cancellationToken) =>
        (await admin.ClusterStatusAsync(cancellationToken)).ClusterId;

    public async Task<IReadOnlyList<byte[]?>> GetManyAsync(
        IReadOnlyList<string> keys, CancellationToken cancellationToken)
    {
        List<byte[]?> values = [];
        foreach (string[] part in keys.Chunk(StoreLimits.MultiGetCountMax))
        {
            IReadOnlyList<ValueWithRevision?> found =
                await _client.MultiGetAsync(part, options: null, cancellationToken);
            values.AddRange(found.Select(static one => one?.Value));
        }

        return values;
    }

    public async Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken) =>
        await _client.GetAsync(key, options: null, cancellationToken);

    public IAsyncEnumerable<KvViewRow> ScanAsync(KvRange range, bool keysOnly, CancellationToken cancellationToken) =>
        _client.ScanAsync(
            new ScanOptions { Start = range.Start, End = range.End, KeysOnly = keysOnly }, cancellationToken)
            .Select(static row => new KvViewRow
            {
                Key = row.Key,
                Value = row.Value,
                Expires = row.TimeToLive is null ? null : DateTimeOffset.MinValue,
            });

    public Task<bool> CommitAsync(
        IReadOnlyList<Condition> conditions, IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken) =>
        _client.TransactAsync(transaction => TryWriteAsync(transaction, conditions, rows), cancellationToken);

    /// <summary>By taking numbers: a reset by a process that was frozen could lower a sequence.</summary>
    public Task RaiseSequencesAsync(IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(
            rows,
            new ParallelOptions { MaxDegreeOfParallelism = SequencesAtOnceMax, CancellationToken = cancellationToken },
            async (row, token) =>
            {
                long missing = row.Sequence!.Value - await data.GetSequenceAsync(row.Key, token);
                if (missing > 0)
                {
                    await data.NextSequenceAsync(row.Key, missing, token);
                }
            });

    public Task LeaseAsync(IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(
            rows,
            new ParallelOptions { MaxDegreeOfParallelism = LeasesAtOnceMax, CancellationToken = cancellationToken },
            async (row, token) => await _client.PutIfAbsentAsync(
                row.Key, row.Value!.Value, new PutOptions { TimeToLive = row.Lease, IsLease = true }, token));

    public Task RaiseRevisionsAsync(ulong revision, CancellationToken cancellationToken) =>
        RaisedRevisions.RaiseAsync(admin, revision, cancellationToken);

    public async Task<bool> IsLowOnSpaceAsync(CancellationToken cancellationToken) =>
        (await admin.ClusterStatusAsync(cancellationToken)).Stores.Any(static store =>
            store.Troubles.Any(IsLackOfSpace));

    public async Task RecordAsync(RecordStandbyRequest progress, CancellationToken cancellationToken) =>
        await admin.RecordStandbyAsync(progress, cancellationToken);

    public async Task<PairResponse> PairAsync(PairRequest request, CancellationToken cancellationToken) =>
        await admin.PairAsync(request, cancellationToken);

    /// <summary>A region remembers each standby that has opened a view. The partner may well become one.</summary>
    public async Task NamePartnerAsync(ulong clusterId, CancellationToken cancellationToken)
    {
        var partner = new StandbyView { StandbyId = clusterId, Stamp = 1 };
        await using PrimaryView view =
            await new ClusterPrimary(_client).OpenViewAsync(partner, static _ => { }, cancellationToken);
    }

    public async Task RememberDeletesAsync(CancellationToken cancellationToken) =>
        await new ClusterPrimary(_client).WatchAsync(from: null, cancellationToken).FirstAsync(cancellationToken);

    private static bool IsLackOfSpace(string trouble) => trouble is "full" or "crowded";

    private async Task<bool> TryWriteAsync(
        KvTransaction transaction, IReadOnlyList<Condition> conditions, IReadOnlyList<KvViewRow> rows)
    {
        foreach ((string key, byte[]? expected) in conditions)
        {
            byte[]? found = await transaction.GetAsync(key);
            if (found is null != expected is null || !found.AsSpan().SequenceEqual(expected))
            {
                return false;
            }
        }

        DateTimeOffset now = clock.GetUtcNow();
        foreach (KvViewRow row in rows)
        {
            if (row.Value is not { } value)
            {
                transaction.Delete(row.Key);
            }
            else if (row.Expires is { } end)
            {
                TimeSpan left = RemainingTtl.Capped(end - now);
                transaction.Put(row.Key, value, new PutOptions { TimeToLive = left });
            }
            else
            {
                transaction.Put(row.Key, value);
            }
        }

        return true;
    }
}
