// Values under a lease. Apply never finds one dead: the leader judges by its own clock, and what it finds is removed by
// a command of its own (Expiry law). When the lease ends unless it is renewed stands beside the key.
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Transactions;

namespace Kv.Store.Apply;

internal sealed partial class GuardedWrite
{
    /// <summary>Whether the last write gave or renewed a lease.</summary>
    public bool HasLease { get; private set; }

    private void Lease(in CommandMutation mutation, byte[] key)
    {
        if (mutation.Kind == MutationKind.PutLease)
        {
            HasLease = true;
            EndAfter(key, mutation.TtlMs);
            Put(key, mutation.Value, StoredValue.Lease | mutation.TtlMs);
            return;
        }

        // The value stays, with its revision, and ends later.
        _staged.Touch(key);
        ReadOnlySpan<byte> value = StoredValue.Read(ReadValue(key), out ulong revision, out ulong expiry);
        bool isLease = (expiry & StoredValue.Lease) != 0;
        HasLease |= isLease;
        ulong ttlMs = isLease ? Math.Min(mutation.TtlMs, uint.MaxValue) : mutation.TtlMs;
        ulong end = EndAfter(key, ttlMs);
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
            // The next look finds it again.
            Expiry = 1;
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
            StageAux(key, AuxRecord.ReadSequence(beside), expiry: 0);
            Counts.CountExpired();
        }
    }
}
