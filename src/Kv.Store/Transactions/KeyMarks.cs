// Owns the bytes of what transactions leave beside a key (Format law): count of holds (varint), per hold its
// transaction, anchor (length-prefixed), region time, patience (varints), kind (1 byte), value (length-prefixed); then
// count of verdicts (varint), per verdict its transaction, region time (varint), spans (length-prefixed). A transaction
// is session (16 bytes), sequence and stamp (varints). Only where range intents begin, there follow their count
// (varint) and each as a hold, with the end of its range in the place of the value. With 0x80 added to a hold's kind,
// StagedHolds (length-prefixed) follow its value.
using System.Buffers;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;

namespace Kv.Store.Transactions;

/// <summary>Holds and verdicts at one key, and the range intents that begin there. Immutable, never empty.</summary>
internal sealed class KeyMarks(Hold[] holds, Verdict[] verdicts, params Hold[] ranges)
{
    private const byte IsStaged = 0x80;

    public IReadOnlyList<Hold> Holds => holds;

    /// <summary>Apart from <see cref="Holds"/>, since time does not stand still for the values in a range.</summary>
    public IReadOnlyList<Hold> Ranges => ranges;

    public IReadOnlyList<Verdict> Verdicts => verdicts;

    /// <summary>The hold that keeps others from reading the key; null = they may.</summary>
    public Hold? Blocking => Array.Find(holds, static hold => hold.Blocks);

    /// <summary>Whether it is the primary key of a staged transaction.</summary>
    public bool HasStaged => Array.Exists(holds, static hold => hold.Staged is not null);

    /// <summary>Whether a hold will put a value.</summary>
    public bool HasValues => Array.Exists(holds, static hold => hold.Kind == HoldKind.Put);

    /// <summary>
    /// Whether a transaction holds the key, by the record beside it: then time stands still for its value.
    /// </summary>
    public static bool IsHeld(ReadOnlySpan<byte> beside) =>
        AuxRecord.ReadMarks(beside) is { IsEmpty: false } marks && Decode(marks).Holds.Count > 0;

    public static KeyMarks Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new SpanReader(bytes);
        Hold[] holds = ReadHolds(ref reader);
        var verdicts = new Verdict[reader.ReadVarInt32(reader.Remaining)];
        for (int i = 0; i < verdicts.Length; i++)
        {
            verdicts[i] = new Verdict(
                ReadTransaction(ref reader), reader.ReadVarUInt64(), reader.ReadBytes().ToArray());
        }

        Hold[] ranges = reader.AtEnd
            ? []
            : Array.ConvertAll(ReadHolds(ref reader), static hold => hold with { Stored = [], End = hold.Stored });
        reader.ExpectEnd();
        return new KeyMarks(holds, verdicts, ranges);
    }

    public byte[] Encode()
    {
        var output = new ArrayBufferWriter<byte>();
        var writer = new SpanWriter(output);
        WriteHolds(output, writer, holds);
        writer.WriteVarUInt64((ulong)verdicts.Length);
        foreach (Verdict verdict in verdicts)
        {
            WriteTransaction(output, writer, verdict.Transaction);
            writer.WriteVarUInt64(verdict.RegionTime);
            writer.WriteBytes(verdict.Spans);
        }

        if (ranges.Length > 0)
        {
            WriteHolds(output, writer, ranges);
        }

        return output.WrittenSpan.ToArray();
    }

    public static KeyMarks With(KeyMarks? marks, Hold hold) => hold.End is null
        ? new([.. marks?.Holds ?? [], hold], [.. marks?.Verdicts ?? []], [.. marks?.Ranges ?? []])
        : new([.. marks?.Holds ?? []], [.. marks?.Verdicts ?? []], [.. marks?.Ranges ?? [], hold]);

    public static KeyMarks With(KeyMarks? marks, Verdict verdict) =>
        new([.. marks?.Holds ?? []], [.. marks?.Verdicts ?? [], verdict], [.. marks?.Ranges ?? []]);

    /// <summary>The same marks, as memory keeps them: without the values of the holds.</summary>
    public KeyMarks WithoutValues() => HasValues
        ? new KeyMarks(Array.ConvertAll(holds, static hold => hold with { Stored = [] }), verdicts, ranges)
        : this;

    /// <summary>The same marks, with other range intents; null = nothing is left.</summary>
    public KeyMarks? WithRanges(Hold[] others) => OrNone(holds, verdicts, others);

    /// <summary>The same marks, with one array for each primary key, which all intents of a transaction name.</summary>
    public KeyMarks SharingAnchors(SortedSet<byte[]> known)
    {
        return new KeyMarks(Array.ConvertAll(holds, Share), verdicts, Array.ConvertAll(ranges, Share));

        Hold Share(Hold hold)
        {
            known.Add(hold.Anchor);
            known.TryGetValue(hold.Anchor, out byte[]? anchor);
            return hold with { Anchor = anchor! };
        }
    }

    /// <summary>Null = nothing is left.</summary>
    public KeyMarks? WithoutHolds(TransactionIdentity of) => OrNone(
        [.. holds.Where(hold => hold.Transaction != of)],
        verdicts,
        ranges.Length == 0 ? ranges : [.. ranges.Where(range => range.Transaction != of)]);

    /// <inheritdoc cref="WithoutHolds"/>
    public KeyMarks? WithoutVerdict(TransactionIdentity of) =>
        OrNone(holds, [.. verdicts.Where(verdict => verdict.Transaction != of)], ranges);

    private static KeyMarks? OrNone(Hold[] holds, Verdict[] verdicts, Hold[] ranges) =>
        holds.Length + verdicts.Length + ranges.Length == 0 ? null : new KeyMarks(holds, verdicts, ranges);

    private static Hold[] ReadHolds(ref SpanReader reader)
    {
        var holds = new Hold[reader.ReadVarInt32(reader.Remaining)];
        for (int i = 0; i < holds.Length; i++)
        {
            TransactionIdentity transaction = ReadTransaction(ref reader);
            byte[] anchor = reader.ReadBytes().ToArray();
            ulong time = reader.ReadVarUInt64();
            uint patienceMs = (uint)reader.ReadVarInt32(int.MaxValue);
            byte kind = reader.ReadByte();
            bool isStaged = kind >= IsStaged;
            kind -= isStaged ? IsStaged : (byte)0;
            if (kind > (byte)HoldKind.SharedUntilEnd)
            {
                throw new MalformedDataException($"a hold of kind {kind} is not known to this version");
            }

            holds[i] = new Hold(transaction, anchor, time, patienceMs, (HoldKind)kind, reader.ReadBytes().ToArray())
            {
                Staged = isStaged ? reader.ReadBytes().ToArray() : null,
            };
        }

        return holds;
    }

    private static void WriteHolds(ArrayBufferWriter<byte> output, SpanWriter writer, Hold[] holds)
    {
        writer.WriteVarUInt64((ulong)holds.Length);
        foreach (Hold hold in holds)
        {
            WriteTransaction(output, writer, hold.Transaction);
            writer.WriteBytes(hold.Anchor);
            writer.WriteVarUInt64(hold.RegionTime);
            writer.WriteVarUInt64(hold.PatienceMs);
            writer.WriteByte((byte)((byte)hold.Kind + (hold.Staged is null ? 0 : IsStaged)));
            writer.WriteBytes(hold.End ?? hold.Stored);
            if (hold.Staged is not null)
            {
                writer.WriteBytes(hold.Staged);
            }
        }
    }

    private static TransactionIdentity ReadTransaction(ref SpanReader reader) => new(
        SessionId.Read(reader.Take(SessionId.Bytes)), reader.ReadVarUInt64(), reader.ReadVarUInt64());

    private static void WriteTransaction(
        ArrayBufferWriter<byte> output, SpanWriter writer, TransactionIdentity transaction)
    {
        transaction.Session.Write(output.GetSpan(SessionId.Bytes));
        output.Advance(SessionId.Bytes);
        writer.WriteVarUInt64(transaction.Sequence);
        writer.WriteVarUInt64(transaction.Stamp);
    }
}
