// What version 3 of commands adds: values that end, numbers that are added to, and values that are appended to. A value
// that ends has its end in its own header, and again beside the key, where leaders look for what is due.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Expiring;
using Kv.Store.Transactions;

namespace Kv.Store.Apply;

internal sealed partial class GuardedWrite
{
    /// <summary>The sweeper collects keys slice by slice, so a removal has runs of keys in order.</summary>
    private void BeginIfRemoval(CommandReader command)
    {
        CommandReader whole = command;
        if (command.MutationCount > 1 && command.TryRead(out CommandMutation first)
            && first.Kind is EntryCodec.Sweep or EntryCodec.EndLease)
        {
            var span = CommandSpan.Of(whole, _batch!.Writer!.Handle.Descriptor);
            _batch.BeginNearbyReads(span.First.ToArray(), [.. span.Last, 0]);
        }
    }

    private void LookAtNewer(in CommandMutation mutation, uint index)
    {
        byte[] key = mutation.Key.ToArray();
        switch (mutation.Kind)
        {
            case MutationKind.PutExpiring:
                Counts.Count(mutation.Kind);
                PutExpiring(key, mutation.Value, mutation.TtlMs);
                break;
            case MutationKind.PutKeepingTtl:
                Counts.Count(mutation.Kind);
                PutKeepingTtl(key, mutation.Value, mutation.TtlMs);
                break;
            case MutationKind.Add:
                Counts.Count(mutation.Kind);
                Add(key, mutation.Number, mutation.TtlMs, index);
                break;
            case MutationKind.Append:
                Counts.Count(mutation.Kind);
                Append(key, mutation.Value, index);
                break;
            case MutationKind.Check:
                Counts.Count(mutation.Kind);
                Holds(mutation, key, index);
                break;
            case MutationKind.CheckRange:
                // Its client scans the range: apply reads no rows for it.
                Counts.Count(mutation.Kind);
                break;
            case MutationKind.PutLease or MutationKind.Touch:
                Counts.Count(mutation.Kind);
                if (Holds(mutation, key, index))
                {
                    Lease(mutation, key);
                }

                break;
            case EntryCodec.Sweep:
                HintIfLeft(key, Sweep(key, mutation.ExpectedRevision), isLease: false);
                break;
            case EntryCodec.EndLease:
                EndLease(key, mutation.ExpectedRevision, mutation.LeaseEnd);
                HintIfLeft(key, _staged.ReadAux(key), isLease: true);
                break;
            default:
                throw Invariant.Unreachable(mutation.Kind);
        }
    }

    private void PutExpiring(byte[] key, ReadOnlySpan<byte> value, ulong ttlMs)
    {
        Put(key, value, EndAfter(key, ttlMs));
    }

    private void PutKeepingTtl(byte[] key, ReadOnlySpan<byte> value, ulong ttlMs)
    {
        ulong expiry = 0;
        if (ReadValue(key) is { IsEmpty: false } stored)
        {
            StoredValue.Read(stored, out _, out expiry);
        }
        else if (ttlMs > 0)
        {
            expiry = EndAfter(key, ttlMs);
        }

        Put(key, value, expiry);
    }

    /// <summary>Notes beside the key that its value ends after this time, and returns when that is.</summary>
    private ulong EndAfter(byte[] key, ulong ttlMs, bool isLease = false)
    {
        ulong expiry = _regionTime + (ttlMs * 1_000);
        _batch!.HintExpiry(key, expiry, isLease);
        byte[]? beside = _staged.ReadAux(key);
        StageAux(key, beside, AuxRecord.ReadSequence(beside), expiry);
        return expiry;
    }

    private void Add(byte[] key, long by, ulong ttlMs, uint index)
    {
        ReadOnlySpan<byte> stored = ReadValue(key);
        ulong expiry = 0;
        long number = 0;
        if (!stored.IsEmpty && !DecimalText.TryParse(StoredValue.Read(stored, out _, out expiry), out number))
        {
            Refuse(index, stored, WriteOutcome.NotANumber);
            return;
        }

        long sum = unchecked(number + by);
        if ((by >= 0) != (sum >= number))
        {
            Refuse(index, stored, WriteOutcome.NumberOverflow);
            return;
        }

        if (stored.IsEmpty && ttlMs > 0)
        {
            expiry = EndAfter(key, ttlMs);
        }

        byte[] text = DecimalText.Of(sum);
        Put(key, text, expiry);
        _result.Results.Add(new MutationResult
        {
            Index = index,
            Found = true,
            Revision = _revision,
            Value = UnsafeByteOperations.UnsafeWrap(text),
        });
    }

    private void Append(byte[] key, ReadOnlySpan<byte> more, uint index)
    {
        ReadOnlySpan<byte> stored = ReadValue(key);
        ulong expiry = 0;
        ReadOnlySpan<byte> held = stored.IsEmpty ? default : StoredValue.Read(stored, out _, out expiry);
        if (held.Length + more.Length > StoredValue.AppendedBytesMax)
        {
            Refuse(index, stored: default, WriteOutcome.ValueTooLarge);
            return;
        }

        _staged.Put(key, StoredValue.Of(_revision, held, more, expiry), keptBytes: held.Length);
        _result.Results.Add(new MutationResult { Index = index, Start = held.Length + more.Length });
    }

    /// <summary>
    /// Removes the value only if it is the one that was found due, and dead by region time; and the note beside the
    /// key, unless a value that is there now ends later. Returns the record that is left beside the key.
    /// </summary>
    private byte[]? Sweep(byte[] key, ulong revision)
    {
        ulong expiry = 0;
        byte[]? beside = _staged.ReadAux(key);
        if (AuxRecord.ReadNote(beside) is { Revision: > 0 } note && note.Until <= _regionTime)
        {
            // Change law.
            _batch!.Writer!.Changes?.Forget(note.Revision);
            beside = AuxRecord.WithNote(beside, default);
            _staged.SetAux(key, beside);
        }

        if (KeyMarks.IsHeld(beside))
        {
            return beside;
        }

        if (_staged.Peek(key) is { IsEmpty: false } stored)
        {
            StoredValue.Read(stored, out ulong now, out expiry);
            if ((expiry & StoredValue.Lease) != 0)
            {
                return beside;
            }

            if (now == revision && expiry > 0 && expiry <= _regionTime)
            {
                _staged.Delete(key);
                Counts.CountExpired();
                expiry = 0;
            }
        }

        return expiry == AuxRecord.ReadExpiry(beside)
            ? beside
            : StageAux(key, beside, AuxRecord.ReadSequence(beside), expiry);
    }

    /// <summary>The sweeper has forgotten the key, which may be held, or have been written again meanwhile.</summary>
    private void HintIfLeft(byte[] key, byte[]? beside, bool isLease)
    {
        ulong due = DueKeys.DueOf(beside);
        if (due != ExpirySchedule.Never)
        {
            _batch!.HintExpiry(key, Math.Max(due, _regionTime + ExpirySweeper.RetryMicroseconds), isLease);
        }
    }

    /// <summary>The write takes no effect, because of what the key holds.</summary>
    private void Refuse(uint index, ReadOnlySpan<byte> stored, WriteOutcome outcome)
    {
        Tell(index, stored, isReplaced: false).Failed = true;
        _result.Outcome = _result.Outcome == WriteOutcome.Applied ? outcome : _result.Outcome;
    }
}
