// Values under a lease. Apply never finds one dead: the leader judges by its own clock, and what it finds is removed by
// a command of its own (Expiry law). When the lease ends unless it is renewed stands beside the key.
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Transactions;

namespace Kv.Store.Apply;

internal sealed partial class GuardedWrite
{
    private void Lease(in CommandMutation mutation, byte[] key)
    {
        if (mutation.Kind == MutationKind.PutLease)
        {
            EndAfter(key, mutation.TtlMs, isLease: true);
            Put(key, mutation.Value, StoredValue.Lease | mutation.TtlMs);
            return;
        }

        // The value stays, with its revision, and ends later.
        _staged.Touch(key);
        ReadOnlySpan<byte> value = StoredValue.Read(ReadValue(key), out ulong revision, out ulong expiry);
        bool isLease = (expiry & StoredValue.Lease) != 0 && !mutation.EndsLease;
        ulong ttlMs = isLease ? Math.Min(mutation.TtlMs, uint.MaxValue) : mutation.TtlMs;
        ulong end = EndAfter(key, ttlMs, isLease);
        ulong kept = isLease ? StoredValue.Lease | ttlMs : end;
        if (kept != expiry)
        {
            _staged.Put(key, StoredValue.Of(revision, value, kept), keptBytes: value.Length);
        }
    }

    /// <summary>
    /// Removes the value only if it is the one whose lease was found to be over, and the lease was not renewed since.
    /// </summary>
    private void EndLease(byte[] key, ulong revision, ulong end)
    {
        byte[]? beside = _staged.ReadAux(key);
        if (KeyMarks.IsHeld(beside))
        {
            return;
        }

        if (AuxRecord.ReadExpiry(beside) != end || _staged.Peek(key) is not { IsEmpty: false } stored)
        {
            return;
        }

        StoredValue.Read(stored, out ulong now, out ulong expiry);
        if (now == revision && (expiry & StoredValue.Lease) != 0)
        {
            _staged.Delete(key);
            StageAux(key, beside, AuxRecord.ReadSequence(beside), expiry: 0);
            Counts.CountExpired();
        }
    }
}
