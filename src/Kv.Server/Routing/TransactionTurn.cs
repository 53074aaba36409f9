using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol;

namespace Kv.Server.Routing;

/// <summary>
/// What a transaction that has conflicted carries from call to call, so that any store can continue it.
/// </summary>
/// <param name="Run">Counted from 1.</param>
/// <param name="SinceUnixMs">The time of its first conflict.</param>
/// <param name="Id">Of this run's reservation.</param>
/// <param name="Keys">To reserve, in rising order; none = the run has no reservation.</param>
/// <param name="IsReserved">Whether an earlier call has reserved them.</param>
internal sealed record TransactionTurn(uint Run, long SinceUnixMs, ulong Id, ReservedKey[] Keys, bool IsReserved)
{
    private const int KeysMax = CommitOperation.KeysMax;

    /// <summary>A turn travels with each call of its run.</summary>
    private const int KeyBytesMax = 1 << 20;

    private const byte Format = 2;

    public static bool CanCarry(ReservedKey[] keys) =>
        keys.Length <= KeysMax && keys.Sum(static one => (long)one.Key.Length) <= KeyBytesMax;

    /// <exception cref="GatewayException">The text is no turn.</exception>
    public static TransactionTurn Parse(string text) => OpaqueText.Read(text, Format, "turn", static input =>
    {
        var turn = new TransactionTurn(
            input.ReadUInt32(), input.ReadInt64(), input.ReadFixed64(), Keys: [], input.ReadBool());
        List<ReservedKey> keys = [];
        for (ByteString next = ByteString.CopyFrom(0); !input.IsAtEnd;)
        {
            var key = new ReservedKey(input.ReadBytes(), input.ReadBool());
            key = input.ReadBool() ? key with { End = KeyRanges.Close([], input.ReadBytes().Span).End } : key;
            OpaqueText.Require(keys.Count < KeysMax && key.Key.Length <= Limits.KeyBytesCeiling
                && key.Key.Span.SequenceCompareTo(next.Span) >= 0);
            next = key.End ?? ByteString.CopyFrom([.. key.Key.Span, 0]);
            OpaqueText.Require(
                next.Length <= Limits.KeyBytesCeiling + 1 && next.Span.SequenceCompareTo(key.Key.Span) > 0);
            keys.Add(key);
        }

        OpaqueText.Require(turn is { Id: > 0, SinceUnixMs: >= 0 } && (keys.Count > 0 || !turn.IsReserved));
        return turn with { Keys = [.. keys] };
    });

    public override string ToString() => OpaqueText.Write(Format, output =>
    {
        output.WriteUInt32(Run);
        output.WriteInt64(SinceUnixMs);
        output.WriteFixed64(Id);
        output.WriteBool(IsReserved);
        foreach ((ByteString key, bool isShared, ByteString? end) in Keys)
        {
            output.WriteBytes(key);
            output.WriteBool(isShared);
            output.WriteBool(end is not null);
            if (end is not null)
            {
                output.WriteBytes(KeyRanges.OpenEnd(end));
            }
        }
    });
}
