// Owns the point reads that the newest state and a snapshot share.
using System.Buffers;
using Kv.Base;

namespace Kv.Engine.Memory;

internal static class MemoryReads
{
    /// <summary>Returns the tree's own array, which the caller must not change.</summary>
    internal static byte[]? Find(MemoryState state, IMemoryDamage? damage, ColumnFamily family, ReadOnlySpan<byte> key)
    {
        damage?.Check(family, key);
        byte[]? value = state[family].Find(key);
        Preemption.At("engine.get.after");
        return value;
    }

    internal static bool TryRead<TState>(byte[]? value, TState readState, ReadOnlySpanAction<byte, TState> read)
    {
        ArgumentNullException.ThrowIfNull(read);
        if (value is null)
        {
            return false;
        }

        read(value, readState);
        return true;
    }
}
