// Owns the choice of how a transaction commits. Each attempt chooses again, and nothing else chooses.
using Kv.Protocol;
using Kv.Protocol.Commands;

namespace Kv.Client.Core;

internal enum CommitPath
{
    /// <summary>Sends nothing: a single read was true at its own moment.</summary>
    NoRequest,

    /// <summary>Reads the range again, and then the other keys. Revisions only rise, so equal ones prove it.</summary>
    Reread,

    /// <summary>One Decide. The leader checks its ranges (Range law).</summary>
    OneRegion,

    /// <summary>All regions write intents at once, and that commits it (Stage law).</summary>
    Parallel,

    /// <summary>Intents, a rescan if it has ranges, and then the Decide (Verdict law).</summary>
    TwoPhase,
}

/// <summary>What the path depends on.</summary>
/// <param name="Writes">It has a put, a delete, an add or an append.</param>
/// <param name="RangeCount">The ranges that it has scanned, joined where they touch.</param>
/// <param name="IsOneRead">It has made at most one get or read one page, and requires no lock.</param>
/// <param name="ReadAbsentKey">A get outside its ranges has found nothing.</param>
/// <param name="IsSentAsChecks">It comes through HTTP, gRPC or Python, or its range does not fit one page.</param>
/// <param name="RegionCount">The regions of all its keys and ranges, read or written; 0 = not cached.</param>
/// <param name="MutationCount">Its ranges, keys and rows read, and writes in all.</param>
/// <param name="HasIdempotencyKey">As every transaction of the Python client that writes.</param>
/// <param name="EndsWithRange">A range begins above all its keys.</param>
/// <param name="LeaderDeclinesRanges">A leader has declined to check its ranges, or it runs a third time.</param>
/// <param name="IsRetry">An earlier attempt or run of it has failed.</param>
/// <param name="IsBusy">Client or stores are busy, keys are contended, or the client has sent no Hold yet.</param>
/// <param name="NeedsReceipt">Its caller wants the revisions of its writes.</param>
internal readonly record struct CommitFacts(
    bool Writes, int RangeCount = 0, bool IsOneRead = false, bool ReadAbsentKey = false, bool IsSentAsChecks = false,
    int RegionCount = 0, int MutationCount = 0, bool HasIdempotencyKey = false, bool EndsWithRange = false,
    bool LeaderDeclinesRanges = false, bool IsRetry = false, bool IsBusy = false, bool NeedsReceipt = false);

internal static class CommitPaths
{
    public static CommitPath Choose(CommitFacts facts)
    {
        bool clientValidates = !facts.Writes && !facts.IsSentAsChecks;
        if (clientValidates && facts.IsOneRead)
        {
            return CommitPath.NoRequest;
        }

        // A key can be created and deleted between two reads. So can a row, unless one page shows all ranges.
        if (clientValidates && !facts.ReadAbsentKey && facts.RangeCount <= 1)
        {
            return CommitPath.Reread;
        }

        if (facts.RegionCount == 1 && (facts.RangeCount == 0 || LeaderChecksRanges(facts)))
        {
            return CommitPath.OneRegion;
        }

        // Also for a reader that could not validate its reads itself: its intents keep writers out.
        return MayBeParallel(facts) ? CommitPath.Parallel : CommitPath.TwoPhase;
    }

    /// <summary>Up to 8 ranges and 256 mutations. An idempotency key is recorded at the last key (Once law).</summary>
    private static bool LeaderChecksRanges(CommitFacts facts) =>
        facts is { Writes: true, LeaderDeclinesRanges: false }
        && facts is { RangeCount: <= RangeCheckLimits.RangesMax, MutationCount: <= RangeCheckLimits.MutationsMax }
        && !(facts.HasIdempotencyKey && facts.EndsWithRange);

    /// <summary>Up to 8 regions. Their intents alone have to decide the transaction.</summary>
    private static bool MayBeParallel(CommitFacts facts) =>
        facts is { Writes: true, RangeCount: 0, HasIdempotencyKey: false, IsRetry: false, IsBusy: false }
        && facts is { NeedsReceipt: false, RegionCount: > 1 and <= StagedHolds.CountMax };
}
