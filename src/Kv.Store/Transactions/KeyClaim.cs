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

/// <summary>One internal key of a request.</summary>
internal readonly record struct KeyClaim(ByteString Key, KeyUse Use)
{
    public static KeyClaim[] Of(Request request, HoldSet? holds) => request.CommandCase switch
    {
        Request.CommandOneofCase.Get => [New(request.Get.Key.Span, KeyUse.Read)],
        Request.CommandOneofCase.MultiGet => OfMultiGet(request),
        Request.CommandOneofCase.Scan => OfScan(request.Scan),
        Request.CommandOneofCase.Write => [.. request.Write.Mutations.SelectMany(one => OfMutation(one, holds))],
        Request.CommandOneofCase.Step => [.. request.Step.Mutations.SelectMany(one => OfMutation(one, holds))],
        _ => [],
    };

    /// <summary>The holds that keep this claim waiting.</summary>
    public IEnumerable<Hold> BlockingHolds(HoldSet? holds)
    {
        bool writes = Use == KeyUse.Write;
        return holds?.Find(Key.Span)?.Holds.Where(hold => writes || hold.Blocks) ?? [];
    }

    private static KeyClaim New(ReadOnlySpan<byte> userKey, KeyUse use) =>
        new(UnsafeByteOperations.UnsafeWrap(KeySpace.ToInternal(userKey)), use);

    private static KeyClaim[] OfMultiGet(Request request)
    {
        HashSet<uint>? shared = request.Wait is { Action: ReservationAction.Reserve } wait ? [.. wait.Shared] : null;
        return
        [
            .. request.MultiGet.Keys.Select((key, index) => New(
                key.Span, shared is null ? KeyUse.Read : shared.Contains((uint)index) ? KeyUse.Share : KeyUse.Write)),
        ];
    }

    /// <summary>A page ends before a held key, so a scan only waits for the key where it begins.</summary>
    private static KeyClaim[] OfScan(ScanRequest scan) => !scan.Reverse ? [New(scan.StartKey.Span, KeyUse.Read)]
        : scan.EndKey.Span is [.. var last, 0] ? [New(last, KeyUse.Read)]
        : [];

    private static IEnumerable<KeyClaim> OfMutation(Mutation mutation, HoldSet? holds) => mutation.Kind switch
    {
        MutationKind.Sequence or MutationKind.SequenceReset => [],
        MutationKind.Check or MutationKind.Touch => [New(mutation.Key.Span, KeyUse.Share)],
        MutationKind.DeleteRange => (holds?.All ?? [])
            .Where(held => held.Marks.Holds.Count > 0 && IsInRange(KeySpace.ToUser(held.Key), mutation))
            .Select(static held => new KeyClaim(UnsafeByteOperations.UnsafeWrap(held.Key), KeyUse.Write)),
        _ => [New(mutation.Key.Span, KeyUse.Write)],
    };

    private static bool IsInRange(ReadOnlySpan<byte> key, Mutation range) => key.SequenceCompareTo(range.Key.Span) >= 0
        && (range.EndKey.IsEmpty || key.SequenceCompareTo(range.EndKey.Span) < 0);
}
