// Owns what writes do to keys and sequences: all of a write or nothing. It changes the rows as it goes and takes that
// back when a condition did not hold, so that each mutation sees those before it.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Testing;

internal sealed class MemoryWrites(TimeProvider clock)
{
    // When values end, of those that do.
    private readonly Dictionary<ByteString, DateTimeOffset> _ends = [];
    private readonly Dictionary<ByteString, long> _sequences = [];
    private readonly Stack<Action> _undo = new();
    private MemoryChanges? _changes;

    /// <summary>Of the newest write.</summary>
    public ulong Revision { get; private set; }

    public SortedList<byte[], ValueWithRevision> Rows { get; } = new(KeyOrder.Instance);

    /// <summary>The place of the first row whose key is at least <paramref name="key"/>.</summary>
    public int PlaceOf(ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = Rows.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (Rows.Keys[middle].AsSpan().SequenceCompareTo(key) < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    /// <summary>Begins to record changes, which takes a revision as in a real region.</summary>
    public MemoryChanges Watch()
    {
        Revision += _changes is null ? 1UL : 0;
        return _changes ??= new MemoryChanges(this);
    }

    /// <summary>Removes what is dead by now. Before anything is read or written.</summary>
    public void Expire()
    {
        if (_ends.Count == 0)
        {
            return;
        }

        DateTimeOffset now = clock.GetUtcNow();
        foreach (ByteString key in _ends.Where(end => end.Value <= now).Select(static end => end.Key).ToArray())
        {
            _ends.Remove(key);
            Rows.Remove(key.ToByteArray());
            Revision += _changes is null ? 0 : 1UL;
            _changes?.Add(ChangeKind.Delete, key.Span, default, default);
        }
    }

    /// <summary>What the value has left; 0 = it does not end.</summary>
    public ulong TtlMsOf(ByteString key) => _ends.TryGetValue(key, out DateTimeOffset end)
        ? Math.Max(1, (ulong)(end - clock.GetUtcNow()).TotalMilliseconds)
        : 0;

    /// <summary>All that is kept of each key, by rising keys.</summary>
    public IEnumerable<ViewRow> CopyAll(Func<DateTimeOffset, ulong> timeOf) =>
        Rows.Keys.Select(ByteString.CopyFrom).Union(_sequences.Keys)
            .OrderBy(static key => key.Memory, KeyOrder.Instance)
            .Select(key => new ViewRow
            {
                Key = key,
                Found = Rows.TryGetValue(key.ToByteArray(), out ValueWithRevision held),
                Value = held.Value is null ? ByteString.Empty : ByteString.CopyFrom(held.Value),
                Revision = held.Revision,
                Expiry = _ends.TryGetValue(key, out DateTimeOffset end) ? timeOf(end) : 0,
                Sequence = _sequences.GetValueOrDefault(key),
            });

    /// <summary>With <paramref name="keeps"/> off it only finds out what would come of it.</summary>
    public WriteResult Execute(WriteCommand write, MemoryRegion region, bool keeps = true)
    {
        var result = new WriteResult { Revision = ++Revision };
        for (int i = 0; i < write.Mutations.Count; i++)
        {
            Mutation mutation = write.Mutations[i];
            MutationResult told = Look(mutation.Key);
            told.Index = write.FirstIndex + (uint)i;
            if (!Holds(mutation, told))
            {
                told.Failed = true;
                result.Outcome = WriteOutcome.ConditionFailed;
                result.Results.Add(told);
            }
            else if (mutation.Kind is MutationKind.Sequence or MutationKind.SequenceReset)
            {
                Advance(mutation, told.Index, result);
            }
            else if (mutation.Kind is MutationKind.Add or MutationKind.Append)
            {
                Grow(mutation, told, result);
            }
            else if (mutation.Kind is not (MutationKind.Check or MutationKind.CheckRange))
            {
                Change(mutation, region, result.Revision);
                if (mutation.Kind == MutationKind.GetAndPut)
                {
                    result.Results.Add(told);
                }
            }
        }

        if (result.Outcome != WriteOutcome.Applied || !keeps)
        {
            TakeBack(result);
            _changes?.TakeBack();
        }

        _undo.Clear();
        return result;
    }

    private static bool Holds(Mutation mutation, MutationResult held) =>
        mutation.Kind is MutationKind.PutIfAbsent or MutationKind.PutLease
        ? !held.Found
        : mutation.Expected?.KindCase switch
        {
            Expectation.KindOneofCase.Absent => !held.Found,
            Expectation.KindOneofCase.Value => held.Found && held.Value == mutation.Expected.Value,
            Expectation.KindOneofCase.Revision => held.Found && held.Revision == mutation.Expected.Revision,
            _ => true,
        };

    private MutationResult Look(ByteString key) => Rows.TryGetValue(key.ToByteArray(), out ValueWithRevision held)
        ? new MutationResult { Found = true, Value = ByteString.CopyFrom(held.Value), Revision = held.Revision }
        : new MutationResult();

    private void Change(Mutation mutation, MemoryRegion region, ulong revision)
    {
        switch (mutation.Kind)
        {
            case MutationKind.Check:
                break;
            case MutationKind.Touch:
                Set(mutation.Key.ToByteArray(), Rows[mutation.Key.ToByteArray()]);
                _ends[mutation.Key] = clock.GetUtcNow().AddMilliseconds(mutation.TtlMs);
                break;
            case MutationKind.Delete or MutationKind.CompareAndDelete:
                Set(mutation.Key.ToByteArray(), value: null);
                break;
            case MutationKind.DeleteRange:
                ReadOnlySpan<byte> end = mutation.EndKey.IsEmpty ? region.End.Span : mutation.EndKey.Span;
                int first = PlaceOf(mutation.Key.Span);
                _changes?.Add(ChangeKind.RangeDeleted, mutation.Key.Span, default, end);
                int behind = end.IsEmpty ? Rows.Count : PlaceOf(end);
                for (int i = behind - 1; i >= first; i--)
                {
                    Set(Rows.Keys[i], value: null, isRecorded: false);
                }

                break;
            case MutationKind.PutKeepingTtl when Rows.ContainsKey(mutation.Key.ToByteArray()):
                bool expires = _ends.TryGetValue(mutation.Key, out DateTimeOffset kept);
                Set(mutation.Key.ToByteArray(), new ValueWithRevision(mutation.Value.ToByteArray(), revision));
                if (expires)
                {
                    _ends[mutation.Key] = kept;
                }

                break;
            default:
                Set(mutation.Key.ToByteArray(), new ValueWithRevision(mutation.Value.ToByteArray(), revision));
                if (mutation.TtlMs > 0)
                {
                    _ends[mutation.Key] = clock.GetUtcNow().AddMilliseconds(mutation.TtlMs);
                }

                break;
        }
    }

    /// <summary>Adds to a number or appends to a value; when it ends stays as it was.</summary>
    private void Grow(Mutation mutation, MutationResult told, WriteResult result)
    {
        byte[] held = told.Value.ToByteArray();
        long number = 0;
        bool adds = mutation.Kind == MutationKind.Add;
        bool isNumber = !adds || !told.Found || DecimalText.TryParse(held, out number);
        long sum = unchecked(number + mutation.Number);
        WriteOutcome outcome = !isNumber ? WriteOutcome.NotANumber
            : adds && (mutation.Number >= 0) != (sum >= number) ? WriteOutcome.NumberOverflow
            : held.Length + mutation.Value.Length > StoredValue.AppendedBytesMax ? WriteOutcome.ValueTooLarge
            : WriteOutcome.Applied;
        result.Results.Add(told);
        if (outcome != WriteOutcome.Applied)
        {
            told.Failed = true;
            result.Outcome = result.Outcome == WriteOutcome.Applied ? outcome : result.Outcome;
            return;
        }

        byte[] value = adds ? DecimalText.Of(sum) : [.. held, .. mutation.Value.Span];
        DateTimeOffset? end = _ends.TryGetValue(mutation.Key, out DateTimeOffset at) ? at : null;
        Set(mutation.Key.ToByteArray(), new ValueWithRevision(value, result.Revision));
        if (end is { } kept)
        {
            _ends[mutation.Key] = kept;
        }
        else if (!told.Found && mutation.TtlMs > 0)
        {
            _ends[mutation.Key] = clock.GetUtcNow().AddMilliseconds(mutation.TtlMs);
        }

        told.Found = adds;
        told.Revision = adds ? result.Revision : 0;
        told.Value = adds ? ByteString.CopyFrom(value) : ByteString.Empty;
        told.Start = adds ? 0 : value.Length;
    }

    private void Set(byte[] key, ValueWithRevision? value, bool isRecorded = true)
    {
        ValueWithRevision? before = Rows.TryGetValue(key, out ValueWithRevision held) ? held : null;
        var name = ByteString.CopyFrom(key);
        DateTimeOffset? end = _ends.Remove(name, out DateTimeOffset at) ? at : null;
        _undo.Push(() =>
        {
            Replace(key, before);
            _ends.Remove(name);
            if (end is { } kept)
            {
                _ends[name] = kept;
            }
        });
        Replace(key, value);
        if (isRecorded && (value is null ? before is not null : value.Value.Revision == Revision))
        {
            _changes?.Add(value is null ? ChangeKind.Delete : ChangeKind.Put, key, value?.Value, default);
        }
    }

    private void Replace(byte[] key, ValueWithRevision? value)
    {
        if (value is { } row)
        {
            Rows[key] = row;
        }
        else
        {
            Rows.Remove(key);
        }
    }

    private void Advance(Mutation mutation, uint index, WriteResult result)
    {
        long next = _sequences.GetValueOrDefault(mutation.Key);
        bool resets = mutation.Kind == MutationKind.SequenceReset;
        bool fits = resets || mutation.Number <= long.MaxValue - next;
        result.Results.Add(new MutationResult { Index = index, Start = next, Failed = !fits });
        if (!fits)
        {
            result.Outcome = WriteOutcome.SequenceExhausted;
            return;
        }

        _undo.Push(() => _sequences[mutation.Key] = next);
        _sequences[mutation.Key] = resets ? mutation.Number : next + mutation.Number;
    }

    private void TakeBack(WriteResult result)
    {
        while (_undo.TryPop(out Action? undo))
        {
            undo();
        }

        MutationResult[] failures = [.. result.Results.Where(static told => told.Failed)];
        result.Results.Clear();
        result.Results.AddRange(failures);
    }
}
