using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>Keeps an init from erasing the writes that a promotion has lost, unless they are saved or discarded.
/// </summary>
/// <param name="context">Of the init.</param>
/// <param name="former">The cluster that is to become a standby.</param>
/// <param name="primary">The cluster that it is to follow.</param>
/// <param name="primaryAdmin">Of the same.</param>
internal sealed class LostWritesReview(
    CommandContext context, StandbyConnection former, IKvData primary, KvAdmin primaryAdmin)
{
    public bool IsDryRun { get; init; }

    /// <summary>The operator has chosen to discard the lost writes.</summary>
    public bool DiscardsLost { get; init; }

    /// <summary>The operator has chosen to discard the writes of a cluster that was promoted last.</summary>
    public bool DiscardsNewer { get; init; }

    /// <summary>Returns their count; null = the primary has not taken this cluster's place, as far as is known.
    /// </summary>
    /// <exception cref="CtlException">There are some, and the operator has not chosen what to do with them.</exception>
    public async Task<long?> RunAsync(InitPlan plan, string? path, CancellationToken cancellationToken)
    {
        // An empty cluster may be a former primary whose lost writes have deleted all keys.
        bool hasKeys = plan.Raise is not null;
        Pairing? promotion = plan.ReplacesOwnState && !(plan.IsNewer && DiscardsNewer)
            ? await FindPromotionAsync(warns: hasKeys, cancellationToken)
            : null;
        if (path is not null && (!plan.ReplacesOwnState || (!hasKeys && promotion is null)))
        {
            throw CtlException.Failure(
                "the cluster of --seeds is empty, or has begun to copy a primary: it has no lost writes to save");
        }

        if (path is null && promotion is null && !plan.IsOlder)
        {
            return null;
        }

        if (path is not null)
        {
            LostWriteFiles.RequireNew(path);
        }

        using LostWriteFiles? files = path is null || IsDryRun ? null : new LostWriteFiles(path);
        if (promotion is not null && await IsAsSwitchedOverAsync(promotion, cancellationToken))
        {
            return 0;
        }

        if (files is not null && (promotion is not null || plan.IsOlder))
        {
            await StopWritesAsync(plan.Primary, cancellationToken);
        }

        var lost = new LostWrites(former.Data.Client, primary.Client, promotion ?? new Pairing(), TimeProvider.System);
        long count = await ReadAsync(lost, files, cancellationToken);
        if (files is not null || IsDryRun || DiscardsLost)
        {
            return count;
        }

        // Only now, so that an init that is rejected at once changes nothing.
        await StopWritesAsync(plan.Primary, cancellationToken);
        return await ReadAsync(lost, files, cancellationToken);
    }

    private async Task<long> ReadAsync(LostWrites lost, LostWriteFiles? files, CancellationToken cancellationToken)
    {
        (long count, long conflicts, long unjudged) = (0, 0, 0);
        await foreach (LostWrite write in lost.FindAsync(cancellationToken))
        {
            count++;
            conflicts += write.Kind == LostKind.Conflict ? 1 : 0;
            unjudged += write.Kind == LostKind.Unjudged ? 1 : 0;
            files?.Add(write);
        }

        // The cluster's copy is about to go.
        files?.Sync();
        if (count == 0)
        {
            return 0;
        }

        string found = $"the promotion has lost the last writes of {(unjudged > 0 ? "up to " : "")}"
            + $"{QuantityText.Of(count, "key", "keys")} (conflicts: {conflicts}, unjudged: {unjudged})";
        string advice = files?.Describe()
            ?? (IsDryRun ? "Without --dry-run, --save-lost saves them"
            : DiscardsLost ? "They are gone once 'kvctl standby apply' runs"
            : throw CtlException.Failure(
                $"{found}, and following the primary would erase them; with --replace --yes, add --save-lost FILE to "
                    + "save them first, or --discard-lost"));
        context.Warn($"{found}. {advice}");
        return count;
    }

    /// <summary>The primary's record of having taken this cluster's place; null = it has none.</summary>
    private async Task<Pairing?> FindPromotionAsync(bool warns, CancellationToken cancellationToken)
    {
        try
        {
            ulong own = await former.Standby.GetClusterIdAsync(cancellationToken);
            Pairing? pairing = (await primaryAdmin.PairAsync(new PairRequest(), cancellationToken)).Pairing;
            return pairing is { PromotedRevision: > 0 } && pairing.PrimaryClusterId == own ? pairing : null;
        }
        catch (KvAccessDeniedException cause)
        {
            if (warns)
            {
                context.Warn($"writes that a promotion has lost cannot be judged at --primary: {cause.Message}");
            }

            return null;
        }
    }

    /// <summary>Whether the cluster still has the mode in which a switchover has copied all its writes.</summary>
    private async Task<bool> IsAsSwitchedOverAsync(Pairing promotion, CancellationToken cancellationToken) =>
        promotion.DemotedEpoch != 0
        && (await former.Standby.Modes.FindAsync(cancellationToken)).Epoch == promotion.DemotedEpoch;

    /// <summary>
    /// A write after the comparison would be erased unseen. An interrupted demotion may have left regions writable.
    /// </summary>
    private async Task StopWritesAsync(ulong successor, CancellationToken cancellationToken)
    {
        var demoted = new StoredMode(WriteModeKind.Demoted, successor);
        await former.Standby.Modes.ChangeAsync(
            mode => Task.FromResult(WriteModes.HasOwnWrites(mode) ? demoted : StoredMode.Of(mode)), cancellationToken);
    }
}
