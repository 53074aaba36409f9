using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>What a transaction sees of a key that it has written.</summary>
internal static class OwnWrites
{
    /// <summary>The value after the mutation; null = absent.</summary>
    public static byte[]? Change(byte[]? held, Mutation mutation) => mutation.Kind switch
    {
        MutationKind.Delete => null,
        MutationKind.Append => [.. held ?? [], .. mutation.Value.Span],
        MutationKind.Add when held is null => DecimalText.Of(mutation.Number),
        MutationKind.Add when DecimalText.TryParse(held, out long number) => DecimalText.Of(
            unchecked(number + mutation.Number)),
        MutationKind.Add => throw new KvValueException(
            $"key {KeyText.Of(mutation.Key.Span)} holds {KeyText.Of(held)}, which is not a 64-bit decimal integer"),
        _ => mutation.Value.ToByteArray(),
    };

    /// <summary>The TTL in milliseconds after the mutation; 0 = none, null = the key is absent.</summary>
    public static ulong? ChangeTtl(ulong? ttlMs, Mutation mutation) => mutation.Kind switch
    {
        MutationKind.Delete => null,
        MutationKind.Put or MutationKind.PutExpiring => mutation.TtlMs,
        _ => ttlMs ?? mutation.TtlMs,
    };
}
