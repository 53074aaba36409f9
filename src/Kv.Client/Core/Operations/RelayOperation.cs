// Owns one request that a store routes for a caller: a get, a write or the status query of a transaction. It goes to
// one region whole, and the response is kept as it came. Invariant: a stamp that the caller has fixed never changes,
// since another store may have sent the same write (Once law).
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <param name="asked">A write has at least one mutation.</param>
/// <param name="once">The identity from the caller's idempotency key, with stamp 0 = now; null = it has none.</param>
internal sealed class RelayOperation(Request asked, TransactionId? once = null) : RegionOperation
{
    private readonly ByteString _key = asked.Get?.Key ?? asked.Step?.Key ?? asked.Write.Mutations[0].Key;
    private ulong _stamp = once?.Stamp ?? 0;
    private RegionCall? _call;

    /// <summary>A result, or the rejection of the caller's stamp.</summary>
    public Response? Response { get; private set; }

    internal override bool IsUrgent =>
        asked.Step is not null || (asked.Write?.Mutations is [var only] && MutationKinds.KeepsOrEndsLock(only));

    internal override string Kind => asked.Get is not null ? "get" : IsWrite ? "write" : "ask";

    internal override bool AcceptsLateResults => true;

    internal override bool IsWrite => asked.Write is not null;

    internal override bool AsksNearest => asked.Get is { Mode: ReadMode.ReadIndex };

    internal override KvInvalidRequestException? Check(Limits limits)
    {
        if (!IsWrite)
        {
            return RequestChecks.KnownKey(_key.Length, limits);
        }

        if (asked.CalculateSize() > limits.MessageBytesMax - 1_024)
        {
            return new(
                "mutations",
                $"mutations: the write does not fit a message of {limits.MessageBytesMax} bytes "
                + "(limits.messageBytesMax)");
        }

        // The leader checks every key that is short enough to be routed.
        if (RequestChecks.Bound("key", _key.Length, limits) is not { } tooLong)
        {
            return null;
        }

        Mutation first = asked.Write.Mutations[0];
        return first.Kind == MutationKind.DeleteRange ? tooLong : RequestChecks.Mutation(first, limits);
    }

    internal override IReadOnlyList<Mutation> Mutations => asked.Write?.Mutations ?? base.Mutations;

    internal override void Begin(ClientPump pump) =>
        (_call = new RegionCall(pump, this, asked.CalculateSize())).Dispatch();

    internal override CachedRegion? Find(RegionCache cache, RegionCall call) => cache.Find(_key.Span);

    internal override ReadOnlyMemory<byte> LookupKey(RegionCall call) => _key.Memory;

    internal override void Fill(RegionCall call, Request request)
    {
        if (once is not null && _stamp == 0)
        {
            // The newest time that this client has seen may be minutes old, and the outcome would be forgotten early.
            ulong now = (ulong)call.Pump.Options.Clock.GetUtcNow().ToUnixTimeMilliseconds() * 1_000;
            _stamp = Math.Max(now, call.Pump.Session.NewestRegionTime);
        }

        if (IsWrite)
        {
            request.Write = new WriteCommand { Mutations = { asked.Write.Mutations } };
            request.Write.IsTentative = asked.Write.IsTentative;
            request.Write.FirstIndex = asked.Write.FirstIndex;
            request.Write.Identity = once is null
                ? call.Identify()
                : new WriteIdentity { Session = once.Session, Sequence = once.Sequence, Stamp = _stamp };
        }
        else if (asked.Step is { } step)
        {
            request.Step = new TransactionStep(step) { Transaction = new TransactionId(once) { Stamp = _stamp } };
        }
        else
        {
            request.Get = asked.Get;
        }
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (asked.Get is null ? response.Write is null : response.Get is null)
        {
            return false;
        }

        Response = response;
        pump.Finish(this, error: null);
        return true;
    }

    internal override bool OnError(ClientPump pump, RegionCall call, RegionError error)
    {
        if (error.KeyNotInRegion is { } outside && asked.Write?.Mutations.Count > 1 && outside.Key != _key)
        {
            const string Why = "the write's keys are in several regions";
            pump.Finish(this, call.MaybeExecuted
                ? new KvUndeterminedException($"a write may have been executed, and since then {Why}")
                : new KvSeveralRegionsException($"{Why}: use a transaction"));
            return true;
        }

        if (once is null || error.StampTooOld is null || call.MaybeExecuted)
        {
            return false;
        }

        if (once.Stamp == 0)
        {
            _stamp = error.StampTooOld.RegionTime;
            pump.Delay(call, BackoffKind.RegionMiss);
        }
        else
        {
            Response = new Response { Error = error };
            pump.Finish(this, error: null);
        }

        return true;
    }

    internal override Exception DescribeEnd(string what, Exception? cause) => IsWrite
        ? DescribeWriteEnd($"write of key {KeyText.Of(_key.Span)}", _call!, what, cause)
        : DescribeEnd($"{Kind} of key {KeyText.Of(_key.Span)} {what}", cause, _call!);

    internal override void DetachCalls() => _call?.Detach();
}
