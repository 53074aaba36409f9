using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Commits a batch with conditions as a transaction, when its keys are in several regions.</summary>
internal static class ConditionalBatch
{
    public static bool IsCondition(Mutation mutation) =>
        mutation.Expected is not null || mutation.Kind == MutationKind.PutIfAbsent;

    public static Mutation CheckOf(ByteString key, Expectation expected) =>
        new() { Kind = MutationKind.Check, Key = key, Expected = expected };

    /// <summary>Null = the batch is within the limits of a transaction.</summary>
    public static KvInvalidRequestException? CheckSize(IReadOnlyList<Mutation> batch, Limits limits) =>
        new CommitMutations(ToTransaction(batch)).Check(limits, expiring: []) is { } exceeded
            ? new KvInvalidRequestException(
                "batch", $"batch: a batch with a condition is atomic, and has the limits of a {exceeded.Message}")
            : null;

    /// <param name="client">The client.</param>
    /// <param name="batch">The mutations, in the order of their keys.</param>
    /// <param name="cancellationToken">Cancels the commit.</param>
    public static async ValueTask<BatchResult> CommitAsync(
        KvClient client, IReadOnlyList<Mutation> batch, CancellationToken cancellationToken)
    {
        CommitOperation commit = await new TransactionRuns(client, cancellationToken)
            .CommitWithoutReadsAsync(ToTransaction(batch)).ConfigureAwait(false);
        var whole = new BatchPart
        {
            RegionId = 0,
            FirstKey = batch[0].Key.Memory,
            LastKey = batch[^1].Key.Memory,
            MutationCount = batch.Count,
            Outcome = commit.Committed ? BatchPartOutcome.Applied : BatchPartOutcome.ConditionFailed,
            Conflicts = commit.Failures,
            ConflictsDropped = !commit.Committed && commit.Failures.Count == 0,
        };
        return new BatchResult { Parts = [whole] };
    }

    /// <summary>A transaction has each condition as a check of its own.</summary>
    private static Mutation[] ToTransaction(IReadOnlyList<Mutation> batch) =>
    [
        .. batch.SelectMany(static IEnumerable<Mutation> (one) => one.Kind switch
        {
            MutationKind.PutIfAbsent or MutationKind.CompareAndPut =>
            [
                CheckOf(one.Key, one.Expected ?? new Expectation { Absent = true }),
                new() { Kind = MutationKind.Put, Key = one.Key, Value = one.Value },
            ],
            MutationKind.CompareAndDelete =>
                [CheckOf(one.Key, one.Expected), new() { Kind = MutationKind.Delete, Key = one.Key }],
            _ => [one],
        }),
    ];
}
