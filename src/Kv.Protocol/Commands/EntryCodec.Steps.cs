// Steps of transactions, as commands of their own kind (2), version 1. After the identity: kind of step (1 byte),
// session (16 bytes), sequence and stamp (varints) of the transaction, flags (1 byte: 1 committed), patience in ms
// (varint), anchor (length-prefixed), spans (length-prefixed), then mutations as in version 3 of writes.
// Version 4 adds the kinds probe and conclude, and flag 2: the hold stages, and has StagedHolds in the place of spans.
// Version 5 is the same as 4, but lets the region have more marked keys.
using System.Buffers;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Protocol.Commands;

public static partial class EntryCodec
{
    public const byte StepVersion = 1;

    /// <summary>Steps whose body is a write of <see cref="KeepingVersion"/>.</summary>
    public const byte KeepingStepVersion = 2;

    /// <summary>Steps whose body is of <see cref="RangeVersion"/>, and a Decide without mutations.</summary>
    public const byte RangeStepVersion = 3;

    /// <summary>The steps of parallel commits, with the same body.</summary>
    public const byte StagedStepVersion = 4;

    /// <summary>Holds and decisions that count with the higher limit of marked keys.</summary>
    public const byte RoomyStepVersion = 5;

    private const byte Committed = 1;
    private const byte Stages = 2;

    /// <summary>Enough for the identities, flags and lengths of a step.</summary>
    private const int StepHeadBytes = 160;

    /// <summary>A step; keys in it are internal, those of the mutations stand beside them.</summary>
    public static byte[] EncodeStep(
        CommandIdentity identity, in CommandStep step, IReadOnlyList<byte[]> internalKeys,
        IReadOnlyList<Mutation> mutations)
    {
        Invariant.Require(internalKeys.Count == mutations.Count);
        int bytes = StepHeadBytes + step.Anchor.Length + step.Spans.Length
            + mutations.Sum(static mutation => mutation.CalculateSize() + SpanWriter.VarUInt64BytesMax);
        ArrayBufferWriter<byte> output = Scratch(bytes);
        var writer = new SpanWriter(output);
        WriteStart(output, writer, CommandKind.Step, StepVersionOf(step, mutations), identity);
        writer.WriteByte((byte)step.Kind);
        step.Transaction.Session.Write(output.GetSpan(SessionId.Bytes));
        output.Advance(SessionId.Bytes);
        writer.WriteVarUInt64(step.Transaction.Sequence);
        writer.WriteVarUInt64(step.Transaction.Stamp);
        writer.WriteByte(step.Stages ? Stages : step.Committed ? Committed : (byte)0);
        writer.WriteVarUInt64(step.PatienceMs);
        writer.WriteBytes(step.Anchor);
        writer.WriteBytes(step.Spans);
        writer.WriteVarUInt64(0);
        WriteMutations(writer, internalKeys, mutations, internalEnds: null);
        return output.WrittenSpan.ToArray();
    }

    /// <summary>Changes an encoded step, before it gets any other mark.</summary>
    public static void MarkRoomy(Span<byte> step) => step[1] = RoomyStepVersion;

    /// <summary>The version of the mutations in a step of this version; 0 = this release does not know it.</summary>
    internal static byte BodyVersionOf(byte stepVersion) => stepVersion switch
    {
        StepVersion => ExpiringVersion,
        KeepingStepVersion => KeepingVersion,
        RangeStepVersion or StagedStepVersion or RoomyStepVersion => RangeVersion,
        _ => 0,
    };

    internal static CommandStep ReadStep(scoped ref SpanReader reader, byte version)
    {
        bool mayStage = version >= StagedStepVersion;
        byte kind = reader.ReadByte();
        if (kind > (byte)(mayStage ? StepKind.Conclude : StepKind.Forget))
        {
            throw new UnknownCommandException($"step kind {kind} of a transaction is not known to this version");
        }

        var session = SessionId.Read(reader.Take(SessionId.Bytes));
        ulong sequence = reader.ReadVarUInt64();
        ulong stamp = reader.ReadVarUInt64();
        byte flags = reader.ReadByte();
        if (flags > (mayStage ? Stages : Committed))
        {
            throw new UnknownCommandException($"flags {flags} of a transaction's step are not known to this version");
        }

        return new CommandStep
        {
            Kind = (StepKind)kind,
            Transaction = new TransactionIdentity(session, sequence, stamp),
            Committed = flags == Committed,
            Stages = flags == Stages,
            PatienceMs = (uint)reader.ReadVarInt32(int.MaxValue),
            Anchor = reader.ReadBytes(),
            Spans = reader.ReadBytes(),
        };
    }

    private static byte StepVersionOf(in CommandStep step, IReadOnlyList<Mutation> mutations)
    {
        if (step.Stages || step.Kind is StepKind.Probe or StepKind.Conclude)
        {
            return StagedStepVersion;
        }

        byte newest = step.Kind == StepKind.Decide && mutations.Count == 0 ? RangeVersion : ExpiringVersion;
        for (int i = 0; i < mutations.Count; i++)
        {
            newest = Math.Max(newest, MutationKinds.Of(mutations[i].Kind).EntryVersion);
        }

        return newest switch
        {
            RangeVersion => RangeStepVersion,
            KeepingVersion => KeepingStepVersion,
            _ => StepVersion,
        };
    }
}
