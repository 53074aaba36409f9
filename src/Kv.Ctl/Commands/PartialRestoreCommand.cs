using Kv.Ctl.Output;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Partial;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>The form of <c>kvctl restore</c> that writes some keys into a live cluster.</summary>
internal sealed class PartialRestoreCommand(
    CommandContext context, FinishedBackup backup, PartialRestoreOptions options, string? moment)
{
    /// <param name="isDryRun">Only counts.</param>
    /// <param name="isConfirmed">The user has agreed to changes and deletes.</param>
    /// <param name="cancellationToken">Ends the restore.</param>
    public async Task<int> RunAsync(bool isDryRun, bool isConfirmed, CancellationToken cancellationToken)
    {
        BackupOutput output = BackupCommands.OutputOf(context);
        var range = new RestoredRange(backup, options.Prefix, options.To, options.Bounds)
        {
            IncludesLocks = options.IncludesLocks,
        };

        // A truncated file would read as "delete the rest".
        await new BackupVerifier(output).RequireWholeAsync(backup, range.Source, cancellationToken);
        await using IKvData data = await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
        bool needsConfirmation = options.Mode == RestoreMode.Replace && !isConfirmed && !isDryRun;
        bool writes = !isDryRun && !needsConfirmation;
        var writer = new ConditionalWriter(data.Client, TimeProvider.System);
        var runner = new PartialRestoreRunner(data, writer, options, output, TimeProvider.System)
        {
            Announcement = needsConfirmation ? null : moment,
        };
        RestorePlan plan = await runner.RunAsync(backup, range, writes, cancellationToken);
        context.Print(BackupReports.Partial(backup, plan, writer, isDone: writes && writer.ConflictCount == 0));
        return Conclude(plan, writer, needsConfirmation);
    }

    private int Conclude(RestorePlan plan, ConditionalWriter writer, bool needsConfirmation)
    {
        if (plan.SavedCount == 0)
        {
            context.Warn(
                "the backup holds no keys with this prefix or in this range; if they were deleted before it was "
                    + "taken, choose an earlier one");
        }

        if (needsConfirmation)
        {
            const string Advice = "--replace changes and deletes keys: check the counts, then add --yes";
            throw CtlException.Usage(moment is null ? Advice : $"{moment}; {Advice}");
        }

        if (plan.SkippedLocks.Count > 0 && !options.IncludesLocks)
        {
            context.Warn(
                $"skipped {QuantityText.Of(plan.Count(ValueStep.SkipLeased), "lock", "locks")}, such as "
                    + $"{ByteText.Format(plan.SkippedLocks[0])}; if they are data, add --include-locks");
        }

        if (writer.ConflictCount > 0)
        {
            throw CtlException.Failure(
                $"another client wrote {QuantityText.Of(writer.ConflictCount, "key", "keys")} during the restore, "
                    + "which the restore has skipped; all other keys are restored. Stop that client, and run the "
                    + "command again");
        }

        return ExitCode.Success;
    }
}
