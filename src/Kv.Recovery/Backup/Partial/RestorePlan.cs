namespace Kv.Recovery.Backup.Partial;

/// <summary>Counts the steps of a partial restore.</summary>
internal sealed class RestorePlan
{
    private const int LocksListedMax = 100;

    private readonly long[] _counts = new long[Enum.GetValues<ValueStep>().Length];
    private readonly List<byte[]> _skippedLocks = [];

    /// <summary>The first of the keys that are skipped as locks.</summary>
    public IReadOnlyList<byte[]> SkippedLocks => _skippedLocks;

    /// <summary>Of the rows that are to be written. A key of any length can be deleted.</summary>
    public BackupContents Written { get; private set; }

    /// <summary>Keys that have a value in the backup, whether or not it has expired since.</summary>
    public long SavedCount { get; private set; }

    public long ExpiredCount { get; private set; }

    public long SequenceCount { get; private set; }

    /// <summary>Of the keys and values that are to be written.</summary>
    public long Bytes { get; private set; }

    public bool IsEmpty =>
        Count(ValueStep.Add) + Count(ValueStep.Change) + Count(ValueStep.Delete) + SequenceCount == 0;

    public long Count(ValueStep step) => _counts[(int)step];

    public void Add(RestoreStep step, bool hasSavedValue)
    {
        _counts[(int)step.Value]++;
        SavedCount += hasSavedValue ? 1 : 0;
        ExpiredCount += hasSavedValue && step.Wanted.Value is null ? 1 : 0;
        SequenceCount += step.RaisesSequence ? 1 : 0;
        Bytes += step.WritesValue ? RowCodec.BytesOf(step.Wanted) : 0;
        if (step.Value is ValueStep.Add or ValueStep.Change)
        {
            Written = Written.Plus(BackupContents.Of(step.Wanted));
        }
        else if (step.RaisesSequence)
        {
            Written = Written.Plus(BackupContents.Of(step.Wanted with { Value = null }));
        }

        if (step.Value == ValueStep.SkipLeased && _skippedLocks.Count < LocksListedMax)
        {
            _skippedLocks.Add(step.Key.ToArray());
        }
    }
}
