// Owns which writes are a worker's, and so pass a reached quota or a full disk. A move of a job across regions looks
// like any put, so admission cannot see that it adds nothing. Instead, workers never raise the jobs' weight, which is
// counted.
using System.Text;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Sizes;

internal static class JobRows
{
    /// <summary>Stands for a job's key and header, which its workers change.</summary>
    private const int FixedWeightBytes = 4 << 10;

    private static readonly byte[] Mark = Encoding.UTF8.GetBytes(JobFormat.Mark);

    /// <summary>0 = the row is no job.</summary>
    public static long WeightOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        key.IndexOf(Mark) < 0 ? 0 : FixedWeightBytes + value.Length - JobFormat.HeaderBytesOf(value) - 1;

    /// <summary>Whether the mutation claims, renews, releases or moves a job. A new job is none of these.</summary>
    public static bool IsWorkersWrite(IReadOnlyList<Mutation> mutations, int index)
    {
        Mutation put = mutations[index];
        int at = put.Kind is MutationKind.Put or MutationKind.CompareAndPut ? put.Key.Span.LastIndexOf(Mark) : -1;
        if (at < 0 || put.Value.Length > JobFormat.HeaderBytesMax + 1 + JobFormat.PayloadBytesMax)
        {
            return false;
        }

        // A dead letter may be malformed, and a job that is released after its first claim has no attempts.
        return put.Key.Span[(at + Mark.Length)..].StartsWith("dead/"u8)
            || put.Value.Span.StartsWith("{\"attempts\""u8) || put.Value.Span.StartsWith("{\"postponed\""u8)
            || (JobFormat.HeaderBytesOf(put.Value.Span) >= 0 && ReplacesItsKey(mutations, index));
    }

    /// <summary>The mutations of one key stand together: a check, perhaps a delete, and the put.</summary>
    private static bool ReplacesItsKey(IReadOnlyList<Mutation> mutations, int index)
    {
        for (int i = index; i >= Math.Max(0, index - 2) && mutations[i].Key == mutations[index].Key; i--)
        {
            if (mutations[i].Expected is { Absent: false })
            {
                return true;
            }
        }

        return false;
    }
}
