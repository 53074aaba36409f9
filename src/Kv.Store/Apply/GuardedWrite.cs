// Owns the decision on one write with conditions, values to hand back, ranges or sequences (Apply law): reads through
// the batch, then all of it takes effect or nothing. Everything here depends on state and command alone.
//
// Invariant: nothing goes into the batch before the last mutation was looked at.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Apply;

/// <summary>Executes such writes, one after the other.</summary>
internal sealed partial class GuardedWrite
{
    /// <summary>
    /// Most value bytes one answer holds beyond its first value, so that no answer passes 3 MiB (Wire law) and no
    /// client can fill the memory of a store (Apply law).
    /// </summary>
    public const int ValueBytesMax = 1024 * 1024;

    private readonly StagedWrite _staged = new();

    /// <summary>The results that have only the start of their value.</summary>
    private readonly List<MutationResult> _shortened = [];

    private IAwaitedResponse? _awaited;
    private ApplyBatch? _batch;
    private WriteResult _result = new();
    private long _valueBytes;
    private ulong _revision;
    private ulong _regionTime;

    /// <summary>Decisions since start, by kind of mutation and outcome. Read by metrics, any thread.</summary>
    public OperationCounts Counts { get; } = new();

    /// <summary>Before each command; <paramref name="awaited"/> null = no caller of this store waits for it.</summary>
    public void BeginCommand(IAwaitedResponse? awaited)
    {
        _awaited = awaited;
        _shortened.Clear();
    }

    /// <summary>After the command's outcome was remembered: marks the values that its response omits.</summary>
    public void OmitShortenedValues()
    {
        foreach (MutationResult result in _shortened)
        {
            result.Value = ByteString.Empty;
            result.ValueDropped = true;
        }
    }

    /// <summary>
    /// Executes what is left of <paramref name="command"/>, whose keys lie in the region. The answer is the whole truth
    /// about the write; its revision is set. Values that are dead at <paramref name="regionTime"/> are absent.
    /// </summary>
    public WriteResult Execute(
        scoped ref CommandReader command, ulong revision, ulong regionTime, ApplyBatch batch)
    {
        WriteResult result = Evaluate(ref command, revision, regionTime, batch);
        if (result.Outcome == WriteOutcome.Applied)
        {
            _staged.Commit();
        }

        return result;
    }

    /// <summary>
    /// The same as <see cref="Execute"/>, but nothing takes effect: <see cref="TryFindEffect"/> returns what would.
    /// </summary>
    public WriteResult Evaluate(
        scoped ref CommandReader command, ulong revision, ulong regionTime, ApplyBatch batch)
    {
        _staged.Begin(batch);
        _batch = batch;
        _result = new WriteResult { Revision = revision };
        _valueBytes = 0;
        _revision = revision;
        _regionTime = regionTime;
        try
        {
            BeginIfRemoval(command);
            LookAtAll(ref command);
        }
        finally
        {
            batch.EndNearbyReads();
        }

        if (_result.Outcome != WriteOutcome.Applied)
        {
            Counts.CountRefused();
            KeepFailures();
        }

        return _result;
    }

    /// <inheritdoc cref="StagedWrite.TryFind"/>
    public bool TryFindEffect(byte[] key, out byte[]? stored) => _staged.TryFind(key, out stored);

    private void LookAtAll(scoped ref CommandReader command)
    {
        uint index = command.FirstIndex;
        while (command.TryRead(out CommandMutation mutation))
        {
            if (mutation.Kind > MutationKind.SequenceReset)
            {
                LookAtNewer(mutation, index++);
                continue;
            }

            Counts.Count(mutation.Kind);
            Look(mutation, index++);
        }
    }

    private void Look(in CommandMutation mutation, uint index)
    {
        byte[] key = mutation.Key.ToArray();
        switch (mutation.Kind)
        {
            case MutationKind.Put:
                Put(key, mutation.Value);
                break;
            case MutationKind.Delete:
                _staged.Delete(key);
                break;
            case MutationKind.PutIfAbsent:
            case MutationKind.CompareAndPut:
                if (Holds(mutation, key, index))
                {
                    Put(key, mutation.Value);
                }

                break;
            case MutationKind.CompareAndDelete:
                if (Holds(mutation, key, index))
                {
                    _staged.Delete(key);
                }

                break;
            case MutationKind.GetAndPut:
                Tell(index, ReadValue(key), isReplaced: true);
                Put(key, mutation.Value);
                break;
            case MutationKind.DeleteRange:
                _staged.DeleteRange(key, mutation.End.ToArray());
                break;
            case MutationKind.Sequence:
                Advance(key, mutation.Number, index);
                break;
            case MutationKind.SequenceReset:
                _result.Results.Add(new MutationResult { Index = index, Start = StandOf(key) });
                StageSequence(key, mutation.Number);
                break;
            default:
                throw Invariant.Unreachable(mutation.Kind);
        }
    }

    /// <summary>Whether the mutation's condition holds; if not, what was found is told.</summary>
    private bool Holds(in CommandMutation mutation, byte[] key, uint index)
    {
        ReadOnlySpan<byte> stored = ReadValue(key);
        ExpectationKind expected =
            mutation.Kind == MutationKind.PutIfAbsent ? ExpectationKind.Absent : mutation.Expected;
        ulong revision = 0;
        ReadOnlySpan<byte> value = stored.IsEmpty ? default : StoredValue.Read(stored, out revision);
        bool holds = expected switch
        {
            ExpectationKind.Absent => stored.IsEmpty,
            ExpectationKind.Value => !stored.IsEmpty && value.SequenceEqual(mutation.ExpectedValue),
            ExpectationKind.Revision => !stored.IsEmpty && revision == mutation.ExpectedRevision,
            ExpectationKind.None => throw Invariant.Unreachable(expected),
            _ => throw Invariant.Unreachable(expected),
        };
        if (!holds)
        {
            Tell(index, stored, isReplaced: false).Failed = true;
            _result.Outcome = WriteOutcome.ConditionFailed;
        }

        return holds;
    }

    private void Advance(byte[] key, long step, uint index)
    {
        long next = StandOf(key);
        var told = new MutationResult { Index = index, Start = next };
        _result.Results.Add(told);
        if (step > long.MaxValue - next)
        {
            told.Failed = true;
            if (_result.Outcome == WriteOutcome.Applied)
            {
                _result.Outcome = WriteOutcome.SequenceExhausted;
            }
        }
        else if (step > 0)
        {
            StageSequence(key, next + step);
        }
    }

    private long StandOf(byte[] key) => AuxRecord.ReadSequence(_staged.ReadAux(key));

    private MutationResult Tell(uint index, ReadOnlySpan<byte> stored, bool isReplaced)
    {
        var told = new MutationResult { Index = index, Found = !stored.IsEmpty };
        if (!stored.IsEmpty)
        {
            ReadOnlySpan<byte> value = StoredValue.Read(stored, out ulong revision);
            told.Revision = revision;
            told.ValueDropped = _valueBytes > 0 && _valueBytes + value.Length > ValueBytesMax;
            if (!told.ValueDropped)
            {
                SetValue(told, value, isReplaced);
                _valueBytes += value.Length;
            }
        }

        _result.Results.Add(told);
        return told;
    }

    /// <summary>
    /// A large value is copied only for a response that has memory for it. Otherwise the result keeps just enough to be
    /// too large to remember, so that the outcome is the same on every peer (Memory law).
    /// </summary>
    private void SetValue(MutationResult told, ReadOnlySpan<byte> value, bool isReplaced)
    {
        if (value.Length > RememberedResult.ResultBytesMax
            && _awaited?.TryReserveValue(value.Length, isReplaced) != true)
        {
            value = value[..(RememberedResult.ResultBytesMax + 1)];
            _shortened.Add(told);
        }

        told.Value = ByteString.CopyFrom(value);
    }

    /// <summary>Empty also for a value that is dead, whether or not it was removed. Valid until the next.</summary>
    private ReadOnlySpan<byte> ReadValue(byte[] key)
    {
        ReadOnlySpan<byte> stored = _staged.Peek(key);
        if (stored.IsEmpty)
        {
            return default;
        }

        StoredValue.Read(stored, out _, out ulong expiry);
        return expiry > 0 && expiry <= _regionTime ? default : stored;
    }

    private void Put(byte[] key, ReadOnlySpan<byte> value, ulong expiry = 0) =>
        _staged.Put(key, StoredValue.Of(_revision, value, expiry));

    private void StageSequence(byte[] key, long next)
    {
        _staged.Touch(key);
        byte[]? beside = _staged.ReadAux(key);
        StageAux(key, beside, next, AuxRecord.ReadExpiry(beside));
    }

    /// <summary>Gives the key's present record another sequence and expiry, and returns the new record.</summary>
    private byte[]? StageAux(byte[] key, byte[]? beside, long next, ulong expiry)
    {
        byte[]? record = AuxRecord.Of(next, expiry, AuxRecord.ReadMarks(beside), AuxRecord.ReadNote(beside));
        _staged.SetAux(key, record);
        return record;
    }

    /// <summary>Of a write that took no effect, what its other mutations saw means nothing.</summary>
    private void KeepFailures()
    {
        MutationResult[] all = [.. _result.Results];
        _result.Results.Clear();
        foreach (MutationResult told in all)
        {
            if (told.Failed)
            {
                _result.Results.Add(told);
            }
        }
    }
}
