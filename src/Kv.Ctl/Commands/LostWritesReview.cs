using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Data;
using Kv.Ctl.Standby;
using Kv.Ctl.Text;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Commands;

/// <summary>Shows and saves the writes that a promotion has lost, before an init lets them be replaced.</summary>
/// <param name="context">Of the init.</param>
/// <param name="former">The cluster that is to become a standby.</param>
/// <param name="primary">The cluster that it is to follow.</param>
/// <param name="primaryAdmin">Of the same.</param>
internal sealed class LostWritesReview(
    CommandContext context, StandbyConnection former, IKvData primary, KvAdmin primaryAdmin)
{
    public bool IsDryRun { get; init; }

    /// <summary>Returns their count; null = the primary has not taken this cluster's place, as far as is known.
    /// </summary>
    public async Task<long?> RunAsync(InitPlan plan, string? path, CancellationToken cancellationToken)
    {
        if (!plan.ReplacesOwnKeys)
        {
            return path is null
                ? null
                : throw CtlException.Failure(
                    "the cluster of --seeds is empty, or has begun to copy a primary: it has no lost writes to save");
        }

        Pairing? promotion = await FindPromotionAsync(cancellationToken);
        if (promotion is null && path is null)
        {
            return null;
        }

        if (path is not null)
        {
            LostWriteFiles.RequireNew(path);
        }

        using LostWriteFiles? files = path is null || IsDryRun ? null : new LostWriteFiles(path);
        if (promotion is { IsLossless: true } && await IsDemotedAsync(cancellationToken))
        {
            return 0;
        }

        if (promotion is not null && files is not null)
        {
            await StopWritesAsync(plan.Primary, cancellationToken);
        }

        var lost = new LostWrites(former.Data.Client, primary.Client, promotion ?? new Pairing(), TimeProvider.System);
        return await ReadAsync(lost, files, cancellationToken);
    }

    private async Task<long> ReadAsync(LostWrites lost, LostWriteFiles? files, CancellationToken cancellationToken)
    {
        (long count, long deleted, long overwritten) = (0, 0, 0);
        bool isExact = lost.IsExact;
        await foreach (LostWrite write in lost.FindAsync(cancellationToken))
        {
            count++;
            isExact &= !write.IsDoubtful;
            overwritten += write.IsOverwritten ? 1 : 0;
            deleted += write.Row.Value is null ? 1 : 0;
            files?.Add(write);
        }

        // The cluster's copy is about to go.
        files?.Sync();
        if (count > 0)
        {
            string keys = (isExact ? "" : "up to ") + QuantityText.Of(count, "key", "keys");
            context.Warn(
                $"the promotion has lost the last writes of {keys}; this cluster had deleted {deleted} of them, and "
                    + $"the primary has written {overwritten} since. {Advise(files)}");
        }

        return count;
    }

    private string Advise(LostWriteFiles? files)
    {
        if (files is not null)
        {
            return files.Describe();
        }

        return IsDryRun
            ? "Without --dry-run, --save-lost saves them"
            : "They are gone once 'kvctl standby apply' runs; to save them, first repeat this command with --save-lost";
    }

    /// <summary>The primary's record of having taken this cluster's place; null = it has none.</summary>
    private async Task<Pairing?> FindPromotionAsync(CancellationToken cancellationToken)
    {
        try
        {
            ulong own = await former.Standby.GetClusterIdAsync(cancellationToken);
            Pairing? pairing = (await Pairings.CallAsync(primaryAdmin, new PairRequest(), cancellationToken))?.Pairing;
            return pairing is { PromotedRevision: > 0 } && pairing.PrimaryClusterId == own ? pairing : null;
        }
        catch (KvAccessDeniedException cause)
        {
            context.Warn($"writes that a promotion has lost cannot be counted at --primary: {cause.Message}");
            return null;
        }
    }

    /// <summary>False = it was made writable again after its switchover.</summary>
    private async Task<bool> IsDemotedAsync(CancellationToken cancellationToken) =>
        !WriteModes.HasOwnWrites(await former.Standby.Modes.FindAsync(cancellationToken));

    /// <summary>A write after the file's view would be erased unseen.</summary>
    private async Task StopWritesAsync(ulong successor, CancellationToken cancellationToken)
    {
        if (await former.Standby.Modes.FindAsync(cancellationToken) is { Kind: WriteModeKind.Writable })
        {
            var demoted = new StoredMode(WriteModeKind.Demoted, successor);
            await former.Standby.Modes.ChangeAsync(_ => Task.FromResult(demoted), cancellationToken);
        }
    }
}
