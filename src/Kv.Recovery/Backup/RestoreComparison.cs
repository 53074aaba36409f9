using Kv.Client;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>Compares what a cluster holds after a restore with the backup, key by key.</summary>
internal static class RestoreComparison
{
    /// <summary>The clock here and those of the stores may differ by this when a value ends.</summary>
    public static readonly TimeSpan ClockRoom = TimeSpan.FromMinutes(1);

    private const int AttemptsMax = 5;

    /// <summary>The first difference and what removes it, in words; null = there is none.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="range">The keys to compare.</param>
    /// <param name="expected">The backup's rows of the range. They may be read more than once.</param>
    /// <param name="cancellationToken">Ends the comparison.</param>
    public static async Task<string?> FindDifferenceAsync(
        IKvClient client, KvRange range, IAsyncEnumerable<KvViewRow> expected, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            await using KvView view =
                await client.OpenViewAsync(range, new KvViewOptions { PerRegion = true }, cancellationToken);
            try
            {
                return await CompareAsync(
                    expected, view.ReadRowsAsync(cancellationToken), TimeProvider.System.GetUtcNow());
            }
            catch (KvViewLostException) when (attempt < AttemptsMax)
            {
                // The stores that had the view have restarted.
            }
        }
    }

    /// <summary>What expires until <paramref name="now"/>, or a little later, may be there or not.</summary>
    private static async Task<string?> CompareAsync(
        IAsyncEnumerable<KvViewRow> expected, IAsyncEnumerable<KvViewRow> found, DateTimeOffset now)
    {
        await foreach (RowPair pair in RowDiff.PairAsync(expected, found))
        {
            if (Judge(pair.Old, pair.New, now) is { } difference && !RestoreMark.IsOwn(pair.Key))
            {
                return $"key {ByteText.Format(pair.Key.Span)} {difference}; has another client written to the "
                    + $"cluster? {Advise(pair.Old, pair.New)}";
            }
        }

        return null;
    }

    /// <summary>A full restore only writes the backup's rows, so what another client has added stays.</summary>
    private static string Advise(KvViewRow expected, KvViewRow found)
    {
        if (expected.Value is null && found.Value is not null)
        {
            return "Stop it, and delete the key: 'kvctl restore DIR --replace' deletes all such keys. Then run this "
                + "command again";
        }

        return expected.Sequence is null && found.Sequence is not null
            ? "Stop it, and run 'kvctl sequence reset' for that key. Then run this command again"
            : "Run the same command again to rewrite that part";
    }

    private static string? Judge(KvViewRow expected, KvViewRow found, DateTimeOffset now)
    {
        if (RowDiff.IsEmpty(expected) && !RowDiff.IsEmpty(found))
        {
            return "is in the cluster, and not in the backup";
        }

        if ((expected.Sequence ?? 0) != (found.Sequence ?? 0))
        {
            return $"has a sequence at {found.Sequence ?? 0}, and not at {expected.Sequence ?? 0}";
        }

        bool mayHaveEnded = expected.Lease is not null || expected.Expires <= now + ClockRoom;
        return (expected.Value, found.Value) switch
        {
            (null, null) => null,
            (null, _) => "has a value, and had none",
            (_, null) => mayHaveEnded ? null : "has lost its value",
            ({ } before, { } value) when !before.Span.SequenceEqual(value.Span) => "has another value",
            _ when expected.Expires is null != found.Expires is null => "has a different TTL",
            _ => null,
        };
    }
}
