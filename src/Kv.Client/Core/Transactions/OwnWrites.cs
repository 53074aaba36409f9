using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>What a transaction sees of a key that it has written.</summary>
internal static class OwnWrites
{
    /// <summary>The value after the writes, as a new array; null = absent.</summary>
    public static byte[]? ValueAfter(byte[]? held, IEnumerable<Mutation> writes)
    {
        // A list, so that many appends take linear time.
        List<byte>? value = held is null ? null : [.. held];
        foreach (Mutation write in writes)
        {
            if (write.Kind == MutationKind.Append)
            {
                value ??= [];
                value.AddRange(write.Value.Span);
                continue;
            }

            value = write.Kind switch
            {
                MutationKind.Delete => null,
                MutationKind.Add => [.. Add(value?.ToArray(), write)],
                _ => [.. write.Value.Span],
            };
        }

        return value?.ToArray();
    }

    /// <summary>The TTL in milliseconds after the mutation; 0 = none, null = the key is absent.</summary>
    public static ulong? ChangeTtl(ulong? ttlMs, Mutation mutation) => mutation.Kind switch
    {
        MutationKind.Delete => null,
        MutationKind.Put or MutationKind.PutExpiring => mutation.TtlMs,
        _ => ttlMs ?? mutation.TtlMs,
    };

    private static byte[] Add(byte[]? held, Mutation add)
    {
        long number = 0;
        return held is null || DecimalText.TryParse(held, out number)
            ? DecimalText.Of(unchecked(number + add.Number))
            : throw new KvValueException(
                $"key {KeyText.Of(add.Key.Span)} holds {KeyText.Of(held)}, which is not a 64-bit decimal integer");
    }
}
