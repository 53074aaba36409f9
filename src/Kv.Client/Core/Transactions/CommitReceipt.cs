// Owns what the responses to one commit say of its writes. A key with an intent gets its revision only when the intent
// is resolved, and another client may do that first. So the revision of a resolution counts only for a key that has it.
using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>The pump writes it. Others read it once the commit has succeeded and <see cref="Resolved"/>.</summary>
internal sealed class CommitReceipt
{
    private readonly Dictionary<Mutation, MutationResult> _results = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<ByteString, ulong> _decided = new(SeededKeys.Comparer);
    private readonly List<(KeyInterval Keys, ulong Revision)> _resolutions = [];
    private TaskCompletionSource? _resolving;

    /// <summary>Completes when this client has resolved the intents, or has given that up.</summary>
    public Task Resolved => _resolving?.Task ?? Task.CompletedTask;

    /// <summary>Of an add or an append; null = a region has not kept it for a retry.</summary>
    public MutationResult? ResultOf(Mutation mutation) => _results.GetValueOrDefault(mutation);

    /// <summary>Null = the decision has not written the key itself.</summary>
    public ulong? DecidedRevisionOf(ByteString key) => _decided.TryGetValue(key, out ulong revision) ? revision : null;

    /// <summary>Whether a key that has this revision has it from the commit.</summary>
    public bool HasResolved(ByteString key, ulong revision) =>
        _resolutions.Exists(one => one.Revision == revision && one.Keys.Contains(key));

    public void BeginAttempt()
    {
        _results.Clear();
        _decided.Clear();
    }

    public void OnApplied(Mutation[] mutations, WriteResult written, bool isDecision)
    {
        // After a split, a retry gets the results of the whole first request, so their indexes say nothing.
        Mutation[] counting = [.. mutations.Where(static one => one.Kind is MutationKind.Add or MutationKind.Append)];
        if (counting.Length == written.Results.Count)
        {
            foreach ((Mutation mutation, MutationResult result) in counting.Zip(written.Results))
            {
                _results[mutation] = result;
            }
        }

        foreach (Mutation mutation in isDecision ? mutations : [])
        {
            _decided[mutation.Key] = written.Revision;
        }
    }

    public void BeginResolving() => _resolving = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void OnResolved(KeySpan span, ulong revision) =>
        _resolutions.Add((new KeyInterval(span.StartKey, span.EndKey), revision));

    public void EndResolving() => _resolving!.TrySetResult();
}
