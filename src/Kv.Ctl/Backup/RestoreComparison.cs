using Kv.Client;
using Kv.Ctl.Text;

namespace Kv.Ctl.Backup;

/// <summary>Compares what a cluster holds after a restore with the backup, key by key.</summary>
internal static class RestoreComparison
{
    /// <summary>The clock here and those of the stores may differ by this when a value ends.</summary>
    public static readonly TimeSpan ClockRoom = TimeSpan.FromMinutes(1);

    /// <summary>The first difference, in words; null = there is none.</summary>
    /// <param name="expected">Rows of the backup.</param>
    /// <param name="found">Rows of the same range in the cluster.</param>
    /// <param name="now">What ends until then, or a little later, may be there or not.</param>
    public static async Task<string?> FindDifferenceAsync(
        IAsyncEnumerable<KvViewRow> expected, IAsyncEnumerable<KvViewRow> found, DateTimeOffset now)
    {
        await foreach (RowPair pair in RowDiff.PairAsync(expected, found))
        {
            if (!RestoreMark.IsOwn(pair.Key) && Judge(pair.Old, pair.New, now) is { } difference)
            {
                return $"key {ByteText.Format(pair.Key.Span)} {difference}";
            }
        }

        return null;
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
