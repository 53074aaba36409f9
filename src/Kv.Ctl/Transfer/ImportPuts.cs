using Kv.Client;
using Kv.Recovery.Data;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Puts the batches of an import. A row that the cluster rejects is a bad line, and any other failure cancels
/// <paramref name="stop"/>. Thread-safe.
/// </summary>
internal sealed class ImportPuts(
    IKvData data, TransferCounters counters, ImportMessages messages, TimeProvider clock, CancellationTokenSource stop)
{
    /// <summary>
    /// A put whose outcome is not known is put again, as a new write: the line's key shall have the line's value either
    /// way.
    /// </summary>
    private const int AttemptsMax = 5;

    private readonly Lock _lock = new();
    private readonly ConditionalRows _conditional = new(data.Client, clock);

    /// <summary>The first failure; null = there is none.</summary>
    public (Exception Cause, long Line)? Failure { get; private set; }

    /// <summary>Returns how many lines the cluster has rejected; null = the import has stopped meanwhile.</summary>
    public async Task<int?> PutAsync(ImportLine[] lines)
    {
        if (stop.IsCancellationRequested)
        {
            return null;
        }

        try
        {
            if (lines is not [ImportLine only])
            {
                await data.PutManyAsync(lines.Select(static line => line.Row), stop.Token);
            }
            else if (await PutRowAsync(only.Row) is { } change)
            {
                messages.AddConflict(only, change);
                return 1;
            }

            counters.AddRows(lines.Length, ImportLine.BytesOf(lines));
            return 0;
        }
        catch (KvException) when (lines.Length > 1)
        {
            // Single puts show which line fails, and why.
            int? rejectedCount = 0;
            foreach (ImportLine line in lines)
            {
                rejectedCount += await PutAsync([line]);
            }

            return rejectedCount;
        }
        catch (KvInvalidRequestException cause)
        {
            messages.AddBadLine(lines[0].Line, cause.Message);
            return 1;
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            // Cancelled, or a second failure.
            return null;
        }
        catch (Exception cause)
        {
            lock (_lock)
            {
                Failure ??= (cause, lines[0].Line);
            }

            await stop.CancelAsync();
            return null;
        }
    }

    /// <summary>Returns what has happened to the key, if the row's condition does not hold.</summary>
    private async ValueTask<string?> PutRowAsync(KeyValueRow row)
    {
        for (int attempt = 1; ; attempt++)
        {
            long importedBefore = counters.Rows;
            try
            {
                if (row.Condition is not { } condition)
                {
                    await PutValueAsync(row);
                }
                else if (await _conditional.WriteAsync(row, condition, stop.Token) is { } why)
                {
                    return why;
                }

                if (row.Sequence is { } next
                    && next - await data.GetSequenceAsync(row.Key, stop.Token) is > 0 and var missing)
                {
                    // Never back: no number is handed out twice.
                    await data.NextSequenceAsync(row.Key, missing, stop.Token);
                }

                return null;
            }
            catch (KvUndeterminedException) when (attempt < AttemptsMax && !stop.IsCancellationRequested)
            {
            }
            catch (KvTimeoutException) when (counters.Rows > importedBefore)
            {
                // The cluster takes other rows of this import, which may use up the user's rate limit.
            }
        }
    }

    /// <summary>A row without a value has only a sequence, or has expired and cancels an earlier row.</summary>
    private ValueTask PutValueAsync(KeyValueRow row) => row switch
    {
        { IsAbsent: true, Expires: null } => ValueTask.CompletedTask,
        { IsAbsent: true } => data.DeleteAsync(row.Key, stop.Token),
        { Expires: { } end } =>
            data.PutExpiringAsync(row.Key, row.Value, RemainingTtl.Capped(end - clock.GetUtcNow()), stop.Token),
        _ => data.PutAsync(row.Key, row.Value, stop.Token),
    };
}
