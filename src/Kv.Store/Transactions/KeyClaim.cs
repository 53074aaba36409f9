// Owns which keys a request needs, and in which way. Only the order of waiting depends on this: apply and the read
// loops check holds themselves (Verdict law).
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

/// <summary>How a request uses a key.</summary>
[Flags]
internal enum KeyUse : byte
{
    None = 0,

    /// <summary>Reads the key.</summary>
    Read = 1,

    /// <summary>Needs the key unchanged, and allows others the same.</summary>
    Share = 2,

    /// <summary>Changes the key.</summary>
    Write = 4,

    /// <summary>An admitted write that leaves no hold. The log orders later writes after it.</summary>
    Admitted = 8,
}

/// <summary>One internal key of a request, or the range from it to below <paramref name="End"/>.</summary>
internal readonly record struct KeyClaim(ByteString Key, KeyUse Use, byte[]? End = null)
{
    /// <summary>It shares the key with transactions that have read it, and still waits for range intents.</summary>
    public bool IsTouch { get; init; }

    public static KeyClaim[] Of(Request request) => request.CommandCase switch
    {
        Request.CommandOneofCase.Get => [New(request.Get.Key.Span, KeyUse.Read)],
        Request.CommandOneofCase.MultiGet => OfMultiGet(request),
        Request.CommandOneofCase.Scan when request.Scan.Transaction is null => OfScan(request.Scan),
        Request.CommandOneofCase.Write => [.. request.Write.Mutations.SelectMany(OfMutation)],
        Request.CommandOneofCase.Step => [.. request.Step.Mutations.SelectMany(OfMutation)],
        _ => [],
    };

    /// <summary>Whether it has a key of the other claim.</summary>
    public bool Overlaps(KeyClaim other) => Key.Span.SequenceCompareTo(other.Key.Span) <= 0
        ? Contains(other.Key)
        : other.Contains(Key);

    /// <summary>The holds that keep this claim waiting, each with a key of the claim.</summary>
    public IEnumerable<(ByteString Key, Hold Hold)> BlockingHolds(HoldSet? holds)
    {
        bool writes = Use == KeyUse.Write;
        if (End is null)
        {
            foreach (Hold hold in holds?.Find(Key.Span)?.Holds ?? [])
            {
                if (writes || hold.Blocks)
                {
                    yield return (Key, hold);
                }
            }
        }
        else
        {
            foreach ((byte[] key, KeyMarks marks) in holds?.Between(Key.Span, End) ?? [])
            {
                foreach (Hold hold in marks.Holds.Where(writes ? static _ => true : static hold => hold.Blocks))
                {
                    yield return (UnsafeByteOperations.UnsafeWrap(key), hold);
                }
            }
        }

        for (int i = 0; (writes || IsTouch) && i < holds?.Ranges.Count; i++)
        {
            if (holds.Ranges[i].Overlaps(Key.Span, End))
            {
                yield return (Key, holds.Ranges[i].Hold);
            }
        }
    }

    private static KeyClaim New(ReadOnlySpan<byte> userKey, KeyUse use) =>
        new(UnsafeByteOperations.UnsafeWrap(KeySpace.ToInternal(userKey)), use);

    private static KeyClaim NewRange(Mutation range, KeyUse use) =>
        New(range.Key.Span, use) with { End = KeySpace.EndToInternal(range.EndKey.Span) };

    private static KeyClaim[] OfMultiGet(Request request)
    {
        KeyWait? wait = request.Wait is { Action: ReservationAction.Reserve } ? request.Wait : null;
        HashSet<uint>? shared = wait is null ? null : [.. wait.Shared];
        KeyClaim[] claims =
        [
            .. request.MultiGet.Keys.Select((key, index) => New(
                key.Span, shared is null ? KeyUse.Read : shared.Contains((uint)index) ? KeyUse.Share : KeyUse.Write)),
        ];
        foreach (ReservedRange range in wait?.Ranges.Take(Limits.TransactionRangesMax) ?? [])
        {
            if (range.Index < claims.Length)
            {
                claims[range.Index] = claims[range.Index] with { End = KeySpace.EndToInternal(range.EndKey.Span) };
            }
        }

        return claims;
    }

    /// <summary>A page ends before a held key, so a scan only waits for the key where it begins.</summary>
    private static KeyClaim[] OfScan(ScanRequest scan) => !scan.Reverse ? [New(scan.StartKey.Span, KeyUse.Read)]
        : scan.EndKey.Span is [.. var last, 0] ? [New(last, KeyUse.Read)]
        : [];

    private static IEnumerable<KeyClaim> OfMutation(Mutation mutation) => mutation.Kind switch
    {
        MutationKind.Sequence or MutationKind.SequenceReset => [],
        MutationKind.Check => [New(mutation.Key.Span, KeyUse.Share)],
        MutationKind.Touch => [New(mutation.Key.Span, KeyUse.Share) with { IsTouch = true }],
        MutationKind.CheckRange => [NewRange(mutation, KeyUse.Share)],
        MutationKind.DeleteRange => [NewRange(mutation, KeyUse.Write)],
        _ => [New(mutation.Key.Span, KeyUse.Write)],
    };

    /// <summary>Of a key that is not below the first.</summary>
    private bool Contains(ByteString key) => End is null ? key == Key : key.Span.SequenceCompareTo(End) < 0;
}
