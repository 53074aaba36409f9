// Owns what a client can get wrong about keys and mutations, and its names. Null = fine.
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <summary>Refuses wrong mutations by name, before they cost anything.</summary>
public static class MutationChecks
{
    private static readonly ulong TtlMsMax = (ulong)Limits.TimeToLiveMax.TotalMilliseconds;

    /// <summary>Checks a key that is read or deleted.</summary>
    public static RegionError? KnownKey(ReadOnlySpan<byte> key, Limits limits) => Key(key, limits.KnownKeyBytesMax);

    /// <summary>Checks a whole write; <paramref name="keys"/> are the internal keys beside its mutations.</summary>
    public static RegionError? Check(WriteCommand write, Limits limits, out List<byte[]> keys, out bool hasRange)
    {
        RegionError? wrong = CheckAnyKinds(write, limits, limits.BatchCountMax, out keys, out hasRange);
        return hasRange && write.Mutations.Any(static one => one.Kind == MutationKind.CheckRange)
            ? Errors.Invalid("mutations", "only a transaction can check a range: use Transact")
            : wrong;
    }

    /// <summary>The same for the mutations of a transaction's step.</summary>
    public static RegionError? CheckAnyKinds(
        WriteCommand write, Limits limits, int countMax, out List<byte[]> keys, out bool hasRange)
    {
        keys = [];
        hasRange = false;
        if (write.Mutations.Count == 0)
        {
            return Errors.Invalid("mutations", "the write holds no mutation");
        }

        if (write.Mutations.Count > countMax)
        {
            return Errors.Invalid("mutations",
                $"the write holds {write.Mutations.Count} mutations, at most {countMax} are allowed "
                    + "(limits.batchCountMax)");
        }

        if (write.FirstIndex > int.MaxValue - (uint)write.Mutations.Count)
        {
            return Errors.Invalid("first_index", $"no write has a mutation at place {write.FirstIndex}");
        }

        long bytes = 0;
        keys.Capacity = write.Mutations.Count;
        for (int i = 0; i < write.Mutations.Count; i++)
        {
            Mutation mutation = write.Mutations[i];
            if (Check(mutation, limits) is { } wrong)
            {
                return wrong;
            }

            bytes += mutation.Key.Length + mutation.Value.Length + mutation.EndKey.Length
                + (mutation.Expected?.Value.Length ?? 0);
            hasRange |= mutation.Kind is MutationKind.DeleteRange or MutationKind.CheckRange;
            keys.Add(KeySpace.ToInternal(mutation.Key.Span));
        }

        return bytes > limits.BatchBytesMax
            ? Errors.Invalid(
                "mutations",
                $"the write has {bytes} bytes, at most {limits.BatchBytesMax} are allowed (limits.batchBytesMax)")
            : null;
    }

    private static RegionError? Key(ReadOnlySpan<byte> key, int bytesMax)
    {
        if (key.IsEmpty)
        {
            return Errors.Invalid("key", "the key is empty; a key has at least one byte");
        }

        return key.Length > bytesMax
            ? Errors.Invalid(
                "key", $"the key has {key.Length} bytes, at most {bytesMax} are allowed (limits.keyBytesMax)")
            : null;
    }

    public static RegionError? Check(Mutation mutation, Limits limits)
    {
        if (MutationKinds.Find(mutation.Kind) is not { } row)
        {
            return Errors.Invalid("mutations", $"mutation kind {(int)mutation.Kind} is not known to this store");
        }

        if (row.Takes(MutationFields.TtlMs) && Ttl(mutation) is { } wrongTtl)
        {
            return wrongTtl;
        }

        if (row.Takes(MutationFields.EndKey))
        {
            return Range(mutation, limits) ?? Unused(mutation, row);
        }

        if (Key(mutation.Key.Span, row.Deletes ? limits.KnownKeyBytesMax : limits.KeyBytesMax) is { } wrong)
        {
            return wrong;
        }

        if (mutation.Value.Length > limits.ValueBytesMax)
        {
            return TooLarge("value", "value", mutation.Value.Length, limits);
        }

        if (row.Takes(MutationFields.Expected) && Expected(mutation, limits) is { } unexpected)
        {
            return unexpected;
        }

        return mutation.Number < 0 && mutation.Kind != MutationKind.Add
            ? Errors.Invalid("number", $"a sequence cannot go by or to {mutation.Number}; 0 is the least")
            : Unused(mutation, row);
    }

    private static RegionError TooLarge(string field, string what, int bytes, Limits limits) => Errors.Invalid(
        field, $"the {what} has {bytes} bytes, at most {limits.ValueBytesMax} are allowed (limits.valueBytesMax)");

    public static RegionError? Ttl(Mutation mutation) => mutation.Kind switch
    {
        MutationKind.PutExpiring or MutationKind.Touch when mutation.TtlMs == 0 || mutation.TtlMs > TtlMsMax =>
            Errors.Invalid("ttl_ms", $"a TTL of {mutation.TtlMs} ms is invalid; 1 ms to 100 years are allowed"),
        MutationKind.PutLease when mutation.TtlMs is 0 or > StoredValue.LeaseMsMax => Errors.Invalid(
            "ttl_ms", $"a lease cannot have {mutation.TtlMs} ms; 1 ms to 7 days are allowed"),
        _ when mutation.TtlMs > TtlMsMax => Errors.Invalid(
            "ttl_ms", $"a TTL of {mutation.TtlMs} ms is invalid; at most 100 years are allowed"),
        _ => null,
    };

    private static RegionError? Expected(Mutation mutation, Limits limits)
    {
        Expectation? expected = mutation.Expected;
        switch (expected?.KindCase)
        {
            case Expectation.KindOneofCase.Value when expected.Value.Length > limits.ValueBytesMax:
                return TooLarge("expected", "expected value", expected.Value.Length, limits);
            case Expectation.KindOneofCase.Value:
                return null;
            case Expectation.KindOneofCase.Revision:
                return expected.Revision > 0
                    ? null
                    : Errors.Invalid("expected", "no write has revision 0; to expect a missing key, use absent");
            case Expectation.KindOneofCase.Absent when !expected.Absent:
                return Errors.Invalid("expected", "absent can only be true");
            case Expectation.KindOneofCase.Absent:
                return mutation.Kind is not (MutationKind.CompareAndDelete or MutationKind.Touch)
                    ? null
                    : Errors.Invalid("expected", "a key that is expected to be absent cannot be deleted or touched");
            case Expectation.KindOneofCase.None:
            case null:
            default:
                return Errors.Invalid("expected", mutation.Kind switch
                {
                    MutationKind.CompareAndPut =>
                        "a compare-and-put needs an expectation: absent, a value or a revision",
                    MutationKind.Check => "a check needs an expectation: absent, a value or a revision",
                    MutationKind.Touch => "a touch needs an expectation: a value or a revision",
                    _ => "a compare-and-delete needs an expectation: a value or a revision",
                });
        }
    }

    /// <summary>An empty start is the first key, an empty end the region's.</summary>
    private static RegionError? Range(Mutation mutation, Limits limits)
    {
        if (mutation.Key.Length > limits.BoundBytesMax || mutation.EndKey.Length > limits.BoundBytesMax)
        {
            return Errors.Invalid("key", $"a bound of the range is longer than {limits.BoundBytesMax} bytes");
        }

        return !mutation.EndKey.IsEmpty && mutation.Key.Span.SequenceCompareTo(mutation.EndKey.Span) >= 0
            ? Errors.Invalid("end_key", "the range's end key is not after its start key")
            : null;
    }

    /// <summary>A field that the kind has no use for: whoever set it expects something that would not happen.</summary>
    private static RegionError? Unused(Mutation mutation, MutationRow row)
    {
        string? field = mutation switch
        {
            { Expected: not null } when !row.Takes(MutationFields.Expected) => "expected",
            { EndKey.IsEmpty: false } when !row.Takes(MutationFields.EndKey) => "end_key",
            { Number: not 0 } when !row.Takes(MutationFields.Number) => "number",
            { TtlMs: not 0 } when !row.Takes(MutationFields.TtlMs) => "ttl_ms",
            { Value.IsEmpty: false } when !row.Takes(MutationFields.Value) => "value",
            { All: true, Kind: not MutationKind.DeleteRange } => "all",
            _ => null,
        };
        return field is null
            ? null
            : Errors.Invalid(field, $"a mutation of kind {row.Kind} has no use for the field {field}");
    }
}
