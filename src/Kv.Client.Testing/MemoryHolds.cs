// Owns what transactions over several regions hold in the fake, and does their steps as a store does (Verdict law).
using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Testing;

internal sealed class MemoryHolds(MemoryWrites writes)
{
    private readonly Dictionary<ByteString, List<MemoryHold>> _held = [];
    private readonly List<(KeyInterval Range, MemoryHold Hold)> _ranges = [];

    /// <summary>Whether a transaction is on its way.</summary>
    public bool Any => _held.Count + _ranges.Count > 0;

    /// <summary>Why the keys cannot be read or written now; null = they can.</summary>
    public RegionError? WhyNot(IEnumerable<ByteString> keys, bool reads, TransactionId? reader = null)
    {
        if (_held.Count == 0)
        {
            return null;
        }

        foreach (ByteString key in keys)
        {
            if (_held.TryGetValue(key, out List<MemoryHold>? holds)
                && holds.Find(hold => !reads || (hold.Writes.Count > 0 && !hold.Transaction.Equals(reader)))
                    is { } hold)
            {
                return Held(key, hold);
            }
        }

        return null;
    }

    /// <summary>The same for all keys of a range; an empty end = no end.</summary>
    public RegionError? WhyNot(ByteString start, ByteString end, bool reads, TransactionId? reader = null) => WhyNot(
        _held.Keys.Where(key => key.Span.SequenceCompareTo(start.Span) >= 0
            && (end.IsEmpty || key.Span.SequenceCompareTo(end.Span) < 0)),
        reads,
        reader);

    /// <summary>The same for what a write needs.</summary>
    public RegionError? WhyNot(IEnumerable<Mutation> mutations)
    {
        foreach (Mutation mutation in Any ? mutations : [])
        {
            RegionError? held = mutation.Kind switch
            {
                MutationKind.Sequence or MutationKind.SequenceReset => null,
                MutationKind.Check => WhyNot([mutation.Key], reads: true),
                MutationKind.CheckRange => WhyNot(mutation.Key, mutation.EndKey, reads: true),
                MutationKind.DeleteRange =>
                    WhyNot(mutation.Key, mutation.EndKey, reads: false) ?? WhyScanned(mutation.Key, mutation.EndKey),
                _ => WhyNot([mutation.Key], reads: false)
                    ?? WhyScanned(mutation.Key, ByteString.CopyFrom([.. mutation.Key.Span, 0])),
            };
            if (held is not null)
            {
                return held;
            }
        }

        return null;
    }

    public Response Do(TransactionStep step, MemoryRegion region)
    {
        ulong sequence = step.Identity?.Sequence ?? (step.Kind == StepKind.Ask ? step.Transaction.Sequence : 0);
        region.Forget(step.Identity?.LowestUnacknowledged ?? 0);
        if (sequence > 0 && step.Kind != StepKind.Settle
            && region.Outcomes.TryGetValue(sequence, out WriteResult? known))
        {
            return new Response { Write = known.Clone() };
        }

        if (WhyNot(step.Mutations) is { } held)
        {
            return new Response { Error = held };
        }

        if (step is { Kind: StepKind.Decide, Mutations: [.., { Kind: MutationKind.CheckRange }] })
        {
            return new Response { Error = new() { Message = "ranges need intents", NeedsIntents = new() } };
        }

        var write = new WriteCommand { Mutations = { step.Mutations } };
        WriteResult result = step.Kind switch
        {
            StepKind.Hold => Hold(step, write, region),
            StepKind.Decide => writes.Execute(write, region),
            StepKind.Ask => new WriteResult { Outcome = WriteOutcome.TransactionAborted },
            StepKind.Settle => Settle(step, region),
            _ => new WriteResult(),
        };
        if (sequence > 0)
        {
            region.Outcomes.TryAdd(
                sequence,
                step.Kind == StepKind.Settle ? new WriteResult { Outcome = WriteOutcome.TransactionAborted } : result);
        }

        return new Response { Write = result.Clone() };
    }

    /// <summary>Gives each part of a region its share of the range intents.</summary>
    public void Split(ByteString key)
    {
        foreach ((KeyInterval range, MemoryHold hold) in _ranges.FindAll(one => one.Range.Contains(key)))
        {
            _ranges.Remove((range, hold));
            _ranges.AddRange([(range with { End = key }, hold), (range with { Start = key }, hold)]);
        }

        _ranges.RemoveAll(static one => one.Range.IsEmpty);
    }

    private static RegionError Held(ByteString key, MemoryHold hold) => new()
    {
        Message = "a transaction holds the key",
        KeyHeld = new KeyHeld { Key = key, Transaction = hold.Transaction, Anchor = hold.Anchor },
    };

    private RegionError? WhyScanned(ByteString start, ByteString end) =>
        _ranges.Find(one => !one.Range.And(new KeyInterval(start, end)).IsEmpty).Hold is { } hold
            ? Held(start, hold)
            : null;

    private WriteResult Hold(TransactionStep step, WriteCommand write, MemoryRegion region)
    {
        WriteResult result = writes.Execute(write, region, keeps: false);
        if (result.Outcome == WriteOutcome.Applied)
        {
            ILookup<bool, Mutation> byRange = step.Mutations.ToLookup(static one => !one.EndKey.IsEmpty);
            _ranges.AddRange(byRange[true].Select(
                range => (new KeyInterval(range.Key, range.EndKey), new MemoryHold(step.Transaction, step.Key, []))));
            foreach (IGrouping<ByteString, Mutation> key in byRange[false].GroupBy(static mutation => mutation.Key))
            {
                Mutation[] changes = [.. key.Where(static mutation => mutation.Kind != MutationKind.Check)];
                if (!_held.TryGetValue(key.Key, out List<MemoryHold>? holds))
                {
                    holds = [];
                    _held.Add(key.Key, holds);
                }

                holds.Add(new MemoryHold(step.Transaction, step.Key, changes));
            }

            result.Results.Clear();
        }

        return result;
    }

    private WriteResult Settle(TransactionStep step, MemoryRegion region)
    {
        _ranges.RemoveAll(one => one.Hold.Transaction.Equals(step.Transaction) && region.Holds(one.Range.Start.Span));
        var changes = new WriteCommand();
        foreach ((ByteString key, List<MemoryHold> holds) in _held.Where(one => region.Holds(one.Key.Span)).ToArray())
        {
            foreach (MemoryHold own in holds.Where(hold => hold.Transaction.Equals(step.Transaction)).ToArray())
            {
                holds.Remove(own);
                changes.Mutations.AddRange(own.Writes);
            }

            if (holds.Count == 0)
            {
                _held.Remove(key);
            }
        }

        return step.Committed && changes.Mutations.Count > 0 ? writes.Execute(changes, region) : new WriteResult();
    }

    private sealed record MemoryHold(TransactionId Transaction, ByteString Anchor, IReadOnlyList<Mutation> Writes);
}
