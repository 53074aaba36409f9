using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

/// <summary>
/// The ranges of a Decide. They may hold only rows whose keys the Decide checks, and apply compares those (Range law).
/// </summary>
internal sealed class RangeCheck
{
    /// <summary>Reading a larger command for each check would hold up the raft loop.</summary>
    private const int CommandBytesMax = 32 << 10;

    private readonly HashSet<ByteString> _checkedKeys;
    private readonly (byte[] Start, byte[] End)[] _bounds;

    private RangeCheck(IReadOnlyList<Mutation> mutations)
    {
        _checkedKeys = [.. mutations.Where(static one => one.Kind == MutationKind.Check).Select(static one => one.Key)];
        Scans =
        [
            .. mutations.Where(IsRange).Select(range => new ScanRequest
            {
                StartKey = range.Key,
                EndKey = range.EndKey,
                KeysOnly = true,
                Limit = (uint)_checkedKeys.Count + 1,
            }),
        ];
        _bounds = Array.ConvertAll(
            Scans, static scan => (KeySpace.ToInternal(scan.StartKey.Span), KeySpace.ToInternal(scan.EndKey.Span)));
        UnscannedCount = Scans.Length;
    }

    /// <summary>One for each range.</summary>
    public ScanRequest[] Scans { get; }

    /// <summary>Of the raft loop.</summary>
    public int UnscannedCount { get; set; }

    /// <summary>Null = the step is no Decide with ranges.</summary>
    public static RangeCheck? Of(TransactionStep step) => IsIn(step) ? new RangeCheck(step.Mutations) : null;

    /// <summary>A Decide has its ranges last.</summary>
    public static bool IsIn(TransactionStep? step) =>
        step is { Kind: StepKind.Decide, Mutations: [.., var last] } && IsRange(last);

    public static bool IsRange(Mutation mutation) => mutation.Kind == MutationKind.CheckRange;

    /// <summary>Null = the response to a scan shows the whole range, and only keys that are checked.</summary>
    public RegionError? WhyNot(Response scanned)
    {
        bool hasNewRow = scanned.Scan?.Rows.Any(row => !_checkedKeys.Contains(row.Key)) == true;
        if (hasNewRow || scanned.Error?.KeyHeld is not null)
        {
            return Errors.NeedsIntents(isContended: true);
        }

        return scanned.Scan is { More: false } ? null : Errors.NeedsIntents(isContended: false);
    }

    /// <summary>Null = the write, which will be earlier in the log, adds no row to a range.</summary>
    public RegionError? WhyNotAfter(PendingWrite write)
    {
        if (write.Order is not null)
        {
            return null;
        }

        if (write.Command.Count > CommandBytesMax)
        {
            return Errors.NeedsIntents(isContended: false);
        }

        var command = new CommandReader(write.Command);
        while (command.TryRead(out CommandMutation mutation))
        {
            if (mutation.Kind is not (MutationKind.Check or MutationKind.CheckRange) && Contains(mutation.Key))
            {
                return Errors.NeedsIntents(isContended: true);
            }
        }

        return null;
    }

    private bool Contains(ReadOnlySpan<byte> key)
    {
        foreach ((byte[] start, byte[] end) in _bounds)
        {
            if (key.SequenceCompareTo(start) >= 0 && key.SequenceCompareTo(end) < 0)
            {
                return true;
            }
        }

        return false;
    }
}
