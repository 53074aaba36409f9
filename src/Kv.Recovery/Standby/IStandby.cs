using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

/// <summary>A key and the value that it must have; null = it must be absent.</summary>
internal readonly record struct Condition(string Key, byte[]? Value);

/// <summary>The standby cluster. Calls may run at the same time. The simulator has its own implementation.</summary>
internal interface IStandby
{
    RowLimits Limits { get; }

    /// <summary>All limits of its stores.</summary>
    Protocol.Limits StoreLimits { get; }

    WriteSwitch Modes { get; }

    Task<ulong> GetClusterIdAsync(CancellationToken cancellationToken);

    Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken);

    Task<IReadOnlyList<byte[]?>> GetManyAsync(IReadOnlyList<string> keys, CancellationToken cancellationToken);

    /// <summary>The keys that have a value, in order. A row's expiry only says that it has a TTL.</summary>
    IAsyncEnumerable<KvViewRow> ScanAsync(KvRange range, bool keysOnly, CancellationToken cancellationToken);

    /// <summary>
    /// Writes the rows in one transaction; one without a value is a delete. False = a condition does not hold. After an
    /// exception, the transaction may still commit at any time, for as long as its conditions hold.
    /// </summary>
    Task<bool> CommitAsync(
        IReadOnlyList<Condition> conditions, IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken);

    /// <summary>Raises each row's sequence to at least the row's number. It never lowers one.</summary>
    Task RaiseSequencesAsync(IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken);

    /// <summary>Puts each row under its lease, unless its key exists.</summary>
    Task LeaseAsync(IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken);

    Task RaiseRevisionsAsync(ulong revision, CancellationToken cancellationToken);

    Task<bool> IsLowOnSpaceAsync(CancellationToken cancellationToken);

    Task RecordAsync(RecordStandbyRequest progress, CancellationToken cancellationToken);

    Task<PairResponse> PairAsync(PairRequest request, CancellationToken cancellationToken);

    /// <summary>Has its regions name the other cluster as a partner, by which clients know both as one pair.</summary>
    Task NamePartnerAsync(ulong clusterId, CancellationToken cancellationToken);

    /// <summary>Has its regions remember their deletes from now on, as they do for a watcher that is away.</summary>
    Task RememberDeletesAsync(CancellationToken cancellationToken);
}
