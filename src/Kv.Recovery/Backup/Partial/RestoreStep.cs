using Kv.Client;

namespace Kv.Recovery.Backup.Partial;

/// <summary>What a partial restore does with the value of one key.</summary>
internal enum ValueStep
{
    /// <summary>The cluster already equals the backup.</summary>
    None,
    Add,
    Change,
    Delete,

    /// <summary>The cluster differs from the backup, and <see cref="RestoreMode.Missing"/> leaves the key.</summary>
    Keep,

    /// <summary>The key is a lock in the cluster or in the backup: its holder decides over it.</summary>
    SkipLeased,
}

/// <summary>The decision of a partial restore for one key.</summary>
/// <param name="Live">The key in the cluster's view.</param>
/// <param name="Wanted">The key in the backup, without a value that has expired since.</param>
/// <param name="Value">What happens to the value.</param>
internal sealed record RestoreStep(KvViewRow Live, KvViewRow Wanted, ValueStep Value)
{
    public ReadOnlyMemory<byte> Key => Wanted.Key;

    public bool WritesValue => Value is ValueStep.Add or ValueStep.Change or ValueStep.Delete;

    /// <summary>A sequence is never lowered: its later numbers may be in use.</summary>
    public bool RaisesSequence => (Wanted.Sequence ?? 0) > (Live.Sequence ?? 0);

    /// <summary>The write takes effect only while the key is as the view showed it.</summary>
    public KvExpectation Expected => Live.Value is null ? KvExpectation.Absent : KvExpectation.Revision(Live.Revision);

    public static RestoreStep Decide(KvViewRow live, KvViewRow saved, RestoreMode mode, DateTimeOffset now)
    {
        KvViewRow wanted = saved.Expires <= now ? new KvViewRow { Key = saved.Key, Sequence = saved.Sequence } : saved;
        return new RestoreStep(live, wanted, DecideValue(live, wanted, mode));
    }

    private static ValueStep DecideValue(KvViewRow live, KvViewRow wanted, RestoreMode mode)
    {
        if (live.Lease is not null || wanted.Lease is not null)
        {
            return ValueStep.SkipLeased;
        }

        if (RowDiff.HaveSameValue(live, wanted) && RowDiff.ExpireTogether(live, wanted))
        {
            return ValueStep.None;
        }

        if (live.Value is null)
        {
            return ValueStep.Add;
        }

        if (mode == RestoreMode.Missing)
        {
            return ValueStep.Keep;
        }

        return wanted.Value is null ? ValueStep.Delete : ValueStep.Change;
    }
}
