using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Access;

/// <summary>The rights that each kind of request needs (Access law).</summary>
public static class RequestNeeds
{
    /// <summary>What the services of a standby need there.</summary>
    public static readonly Need WriteAll = new(AccessRight.Write, ByteString.Empty, ByteString.Empty);

    /// <summary>A request's needs by index, without allocating; null = there are no more.</summary>
    public static Need? At(Request request, int index) => (request.CommandCase, index) switch
    {
        (Request.CommandOneofCase.Get, 0) => new Need(AccessRight.Read, request.Get.Key),
        (Request.CommandOneofCase.MultiGet, _) when index < request.MultiGet.Keys.Count =>
            new Need(AccessRight.Read, request.MultiGet.Keys[index]),
        (Request.CommandOneofCase.MultiGet, _) when index - request.MultiGet.Keys.Count < request.Wait?.Ranges.Count =>
            Of(request.Wait.Ranges[index - request.MultiGet.Keys.Count], request.MultiGet),
        (Request.CommandOneofCase.Scan, 0) => new Need(AccessRight.Read, request.Scan.StartKey, request.Scan.EndKey),
        (Request.CommandOneofCase.Changes, 0) => new Need(
            AccessRight.Read,
            request.Changes.Steps is [var first, ..] ? first.StartKey : ByteString.Empty,
            request.Changes.EndKey),
        (Request.CommandOneofCase.Write, _) when index < request.Write.Mutations.Count =>
            Of(request.Write.Mutations[index]),
        (Request.CommandOneofCase.Step, _) when index < request.Step.Mutations.Count =>
            Of(request.Step.Mutations[index]),
        (Request.CommandOneofCase.Step, _) when index == request.Step.Mutations.Count => Of(request.Step),
        (Request.CommandOneofCase.View or Request.CommandOneofCase.ViewPage, 0) => new Need(AccessRight.View),
        (Request.CommandOneofCase.ViewPage, 1) =>
            new Need(AccessRight.Read, request.ViewPage.StartKey, request.ViewPage.EndKey),
        (Request.CommandOneofCase.Routes or Request.CommandOneofCase.MultiGet or Request.CommandOneofCase.Write, 0) =>
            new Need(AccessRight.Any),
        (Request.CommandOneofCase.WriteMode, 0) when request.OpensLostKeys || !IsUpgrade(request.WriteMode) =>
            new Need(AccessRight.Admin),
        (Request.CommandOneofCase.WriteMode, 0) => WriteAll,
        (Request.CommandOneofCase.WriteMode, 1) => new Need(AccessRight.Monitor),
        (_, 0) => new Need(Need.NoRule),
        _ => null,
    };

    private static bool IsUpgrade(WriteMode mode) =>
        mode is { Epoch: WriteModes.UpgradeEpoch, Kind: WriteModeKind.Standby };

    /// <summary>Only its owner knows a transaction's id, and resolves it by keys that may be region bounds.</summary>
    private static Need Of(TransactionStep step) => step.Kind switch
    {
        StepKind.Hold or StepKind.Ask or StepKind.Probe or StepKind.Conclude => new Need(AccessRight.Read, step.Key),
        StepKind.Decide when step.Mutations.Count == 0 && !step.Key.IsEmpty => new Need(AccessRight.Read, step.Key),
        StepKind.Decide or StepKind.Settle or StepKind.Forget => new Need(AccessRight.Any),
        _ => new Need(Need.NoRule),
    };

    private static Need Of(ReservedRange range, MultiGetRequest read) => range.Index < read.Keys.Count
        ? new Need(AccessRight.Read, read.Keys[(int)range.Index], range.EndKey)
        : new Need(Need.NoRule);

    private static Need Of(Mutation mutation) => MutationKinds.Find(mutation.Kind) is { } row
        ? new Need(row.Right, mutation.Key, row.Takes(MutationFields.EndKey) ? mutation.EndKey : null)
        : new Need(Need.NoRule);
}
