using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

/// <summary>Finds the revisions that a commit has given its keys.</summary>
internal static class CommitResults
{
    /// <summary>A key that is missing was deleted or written again since, or its revision is not known.</summary>
    public static async Task<Dictionary<ByteString, ulong>> RevisionsAsync(
        RoutedCall call, CommitReceipt receipt, IEnumerable<Mutation> mutations)
    {
        ByteString[] written =
        [
            .. mutations.Where(static one => one.Kind is not (MutationKind.Check or MutationKind.CheckRange))
                .GroupBy(static one => one.Key, SeededKeys.Comparer)
                .Where(static writes => writes.Last().Kind != MutationKind.Delete)
                .Select(static writes => writes.Key),
        ];
        var revisions = new Dictionary<ByteString, ulong>(SeededKeys.Comparer);
        var held = new MultiGetRequest { ExistsOnly = true };
        foreach (ByteString key in written)
        {
            if (receipt.DecidedRevisionOf(key) is { } revision)
            {
                revisions[key] = revision;
            }
            else
            {
                held.Keys.Add(key);
            }
        }

        try
        {
            await receipt.Resolved.WaitAsync(TimeSpan.FromMilliseconds(call.LeftMs), call.Clock);
            IList<GetResult> reads = held.Keys.Count == 0 ? [] : (await call.MultiGetAsync(held)).Results;
            foreach ((ByteString key, GetResult read) in held.Keys.Zip(reads))
            {
                if (read.Found && receipt.HasResolved(key, read.Revision))
                {
                    revisions[key] = read.Revision;
                }
            }
        }
        catch (Exception cause) when (cause is TimeoutException || GatewayException.From(cause) is not null)
        {
            // The transaction has committed, and a failure would say that it has not.
        }

        return revisions;
    }
}
