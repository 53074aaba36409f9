using Kv.Base;
using Kv.Client;
using Kv.Ctl.Text;

namespace Kv.Ctl.Backup;

/// <summary>Compares what a cluster holds after a restore with the backup, key by key.</summary>
internal static class RestoreComparison
{
    /// <summary>The clock here and those of the stores may differ by this when a value ends.</summary>
    private static readonly TimeSpan ClockRoom = TimeSpan.FromMinutes(1);

    /// <summary>The first difference, in words; null = there is none.</summary>
    /// <param name="expected">Rows of the backup.</param>
    /// <param name="found">Rows of the same range in the cluster.</param>
    /// <param name="now">What ends until then, or a little later, may be there or not.</param>
    public static async Task<string?> FindDifferenceAsync(
        IEnumerable<KvViewRow> expected, IAsyncEnumerable<KvViewRow> found, DateTimeOffset now)
    {
        await using IAsyncEnumerator<KvViewRow> rows = found.GetAsyncEnumerator();
        bool isMore = await MoveAsync(rows);
        foreach (KvViewRow row in expected)
        {
            int order = isMore ? KeyOrder.Instance.Compare(rows.Current.Key, row.Key) : 1;
            if (order < 0)
            {
                return Surplus(rows.Current);
            }

            if (Judge(row, order == 0 ? rows.Current : new KvViewRow { Key = row.Key }, now) is { } difference)
            {
                return $"key {ByteText.Format(row.Key.Span)} {difference}";
            }

            isMore = order == 0 ? await MoveAsync(rows) : isMore;
        }

        return isMore ? Surplus(rows.Current) : null;
    }

    private static string? Judge(KvViewRow expected, KvViewRow found, DateTimeOffset now)
    {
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

    private static string Surplus(KvViewRow row) =>
        $"key {ByteText.Format(row.Key.Span)} is in the cluster, and not in the backup";

    private static async ValueTask<bool> MoveAsync(IAsyncEnumerator<KvViewRow> rows)
    {
        while (await rows.MoveNextAsync())
        {
            if (!RestoreMark.IsOwn(rows.Current.Key))
            {
                return true;
            }
        }

        return false;
    }
}
