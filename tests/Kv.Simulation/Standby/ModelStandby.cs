using System.Runtime.CompilerServices;
using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Standby;

namespace Kv.Simulation.Standby;

/// <summary>
/// A standby cluster as a map. Its calls take time, fail, and stall for seconds. A commit in doubt may take effect long
/// after its caller has gone on.
/// </summary>
internal sealed class ModelStandby(EventQueue events, DeterministicRandom random) : IStandby
{
    /// <summary>Expired rows stay, so that a check sees what was written.</summary>
    public SortedDictionary<byte[], KvViewRow> Rows { get; } = new(KeyOrder.Instance);

    public SortedDictionary<byte[], long> Sequences { get; } = new(KeyOrder.Instance);

    public ulong Revision { get; private set; }

    public double FaultShare { get; set; }

    public bool IsLowOnSpace { get; set; }

    /// <summary>Gets the rows of each transaction, after they are written.</summary>
    public Action<IReadOnlyList<KvViewRow>>? Committed { get; set; }

    /// <summary>Locks that a switchover has carried over, with their leases.</summary>
    public SortedDictionary<byte[], TimeSpan> Leases { get; } = new(KeyOrder.Instance);

    public WriteMode Mode { get; private set; } = new() { Epoch = 2, Kind = WriteModeKind.Standby };

    public StandbyProgress? Progress { get; private set; }

    public RowLimits Limits { get; set; } = new(KeyBytes: 8 << 10, ValueBytes: 1 << 20);

    public Limits StoreLimits { get; set; } = Protocol.Limits.Default;

    public Pairing? Pairing { get; private set; }

    public List<ulong> Partners { get; } = [];

    public WriteSwitch Modes => new(async (mode, _, cancellationToken) =>
    {
        await TravelAsync(cancellationToken);
        return Mode = WriteModes.Newer(Mode, mode)!;
    });

    public Task<ulong> GetClusterIdAsync(CancellationToken cancellationToken) => Task.FromResult(ModelSite.Id);

    public async Task<IReadOnlyList<byte[]?>> GetManyAsync(
        IReadOnlyList<string> keys, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        return [.. keys.Select(Find)];
    }

    public async Task LeaseAsync(IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        rows.ToList().ForEach(row => Leases[row.Key.ToArray()] = row.Lease!.Value);
    }

    public byte[]? Find(string key) => Rows.GetValueOrDefault(Encoding.UTF8.GetBytes(key))?.Value?.ToArray();

    public void Write(KvViewRow row)
    {
        if (row.Value is null)
        {
            Rows.Remove(row.Key.ToArray());
        }
        else
        {
            Rows[row.Key.ToArray()] = row;
        }
    }

    public async Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        return Find(key);
    }

    public async IAsyncEnumerable<KvViewRow> ScanAsync(
        KvRange range, bool keysOnly, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        foreach (KvViewRow row in Rows.Values.Where(row => range.Contains(row.Key)).ToArray())
        {
            yield return row with { Expires = row.Expires is null ? null : DateTimeOffset.MinValue };
        }
    }

    public async Task<bool> CommitAsync(
        IReadOnlyList<Condition> conditions, IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        if (!random.Chance(FaultShare))
        {
            return TryCommit();
        }

        events.After(random.Next(1, 1 << random.Next(1, 14)) * 1_000_000L, "late commit", () => TryCommit());
        throw new KvUndeterminedException("the commit is in doubt");

        bool TryCommit()
        {
            if (conditions.Any(one => Text(Find(one.Key)) != Text(one.Value)))
            {
                return false;
            }

            rows.ToList().ForEach(Write);
            Committed?.Invoke(rows);
            return true;
        }

        static string? Text(byte[]? value) => value is null ? null : Convert.ToHexString(value);
    }

    public async Task RaiseSequencesAsync(IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        foreach (KvViewRow row in rows)
        {
            Sequences[row.Key.ToArray()] =
                Math.Max(Sequences.GetValueOrDefault(row.Key.ToArray()), row.Sequence!.Value);
        }
    }

    public async Task RaiseRevisionsAsync(ulong revision, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        Revision = Math.Max(Revision, revision);
    }

    public Task<bool> IsLowOnSpaceAsync(CancellationToken cancellationToken) => Task.FromResult(IsLowOnSpace);

    public Task RecordAsync(RecordStandbyRequest progress, CancellationToken cancellationToken)
    {
        Progress = progress.Progress;
        return Task.CompletedTask;
    }

    public async Task<PairResponse> PairAsync(PairRequest request, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        Pairing = request.Pairing is not null && Equals(request.Expected, Pairing) ? request.Pairing : Pairing;
        return new PairResponse { Pairing = Pairing };
    }

    /// <summary>The model has no watchers.</summary>
    public Task RememberDeletesAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task NamePartnerAsync(ulong clusterId, CancellationToken cancellationToken)
    {
        await TravelAsync(cancellationToken);
        Partners.Add(clusterId);
    }

    private async Task TravelAsync(CancellationToken cancellationToken)
    {
        events.RequireOwnThread();
        var arrived = new TaskCompletionSource();
        int microseconds = random.Chance(FaultShare / 4) ? random.Next(1, 4_000_000) : random.Next(100, 5_000);
        events.After(microseconds * 1_000L, "standby call", arrived.SetResult);
        await arrived.Task;
        cancellationToken.ThrowIfCancellationRequested();
        if (random.Chance(FaultShare / 4))
        {
            throw new KvTimeoutException("the link to the standby is down");
        }
    }
}
