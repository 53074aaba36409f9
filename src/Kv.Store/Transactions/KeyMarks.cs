// Owns the bytes of what transactions leave beside a key (Format law): count of holds (varint), per hold its
// transaction, anchor (length-prefixed), region time, patience (varints), kind (1 byte), value (length-prefixed); then
// count of verdicts (varint), per verdict its transaction, region time (varint), spans (length-prefixed). A transaction
// is session (16 bytes), sequence and stamp (varints).
using System.Buffers;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;

namespace Kv.Store.Transactions;

/// <summary>Holds and verdicts at one key. Immutable, and never empty.</summary>
internal sealed class KeyMarks(Hold[] holds, Verdict[] verdicts)
{
    public IReadOnlyList<Hold> Holds => holds;

    public IReadOnlyList<Verdict> Verdicts => verdicts;

    /// <summary>The hold that keeps others from reading the key; null = they may.</summary>
    public Hold? Blocking => Array.Find(holds, static hold => hold.Blocks);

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
        var holds = new Hold[reader.ReadVarInt32(reader.Remaining)];
        for (int i = 0; i < holds.Length; i++)
        {
            TransactionIdentity transaction = ReadTransaction(ref reader);
            byte[] anchor = reader.ReadBytes().ToArray();
            ulong time = reader.ReadVarUInt64();
            uint patienceMs = (uint)reader.ReadVarInt32(int.MaxValue);
            byte kind = reader.ReadByte();
            if (kind > (byte)HoldKind.SharedUntilEnd)
            {
                throw new MalformedDataException($"a hold of kind {kind} is not known to this version");
            }

            holds[i] = new Hold(
                transaction, anchor, time, patienceMs, (HoldKind)kind, reader.ReadBytes().ToArray());
        }

        var verdicts = new Verdict[reader.ReadVarInt32(reader.Remaining)];
        for (int i = 0; i < verdicts.Length; i++)
        {
            verdicts[i] = new Verdict(
                ReadTransaction(ref reader), reader.ReadVarUInt64(), reader.ReadBytes().ToArray());
        }

        reader.ExpectEnd();
        return new KeyMarks(holds, verdicts);
    }

    public byte[] Encode()
    {
        var output = new ArrayBufferWriter<byte>();
        var writer = new SpanWriter(output);
        writer.WriteVarUInt64((ulong)holds.Length);
        foreach (Hold hold in holds)
        {
            WriteTransaction(output, writer, hold.Transaction);
            writer.WriteBytes(hold.Anchor);
            writer.WriteVarUInt64(hold.RegionTime);
            writer.WriteVarUInt64(hold.PatienceMs);
            writer.WriteByte((byte)hold.Kind);
            writer.WriteBytes(hold.Stored);
        }

        writer.WriteVarUInt64((ulong)verdicts.Length);
        foreach (Verdict verdict in verdicts)
        {
            WriteTransaction(output, writer, verdict.Transaction);
            writer.WriteVarUInt64(verdict.RegionTime);
            writer.WriteBytes(verdict.Spans);
        }

        return output.WrittenSpan.ToArray();
    }

    public static KeyMarks With(KeyMarks? marks, Hold hold) =>
        new([.. marks?.Holds ?? [], hold], [.. marks?.Verdicts ?? []]);

    public static KeyMarks With(KeyMarks? marks, Verdict verdict) =>
        new([.. marks?.Holds ?? []], [.. marks?.Verdicts ?? [], verdict]);

    /// <summary>The same marks, as memory keeps them: without the values of the holds.</summary>
    public KeyMarks WithoutValues() =>
        HasValues ? new KeyMarks(Array.ConvertAll(holds, static hold => hold with { Stored = [] }), verdicts) : this;

    /// <summary>The same marks, with one array for each primary key, which all intents of a transaction name.</summary>
    public KeyMarks SharingAnchors(SortedSet<byte[]> known)
    {
        return new KeyMarks(Array.ConvertAll(holds, Share), verdicts);

        Hold Share(Hold hold)
        {
            known.Add(hold.Anchor);
            known.TryGetValue(hold.Anchor, out byte[]? anchor);
            return hold with { Anchor = anchor! };
        }
    }

    /// <summary>Null = nothing is left.</summary>
    public KeyMarks? WithoutHolds(TransactionIdentity of) =>
        OrNone([.. holds.Where(hold => hold.Transaction != of)], verdicts);

    /// <inheritdoc cref="WithoutHolds"/>
    public KeyMarks? WithoutVerdict(TransactionIdentity of) =>
        OrNone(holds, [.. verdicts.Where(verdict => verdict.Transaction != of)]);

    private static KeyMarks? OrNone(Hold[] holds, Verdict[] verdicts) =>
        holds.Length + verdicts.Length == 0 ? null : new KeyMarks(holds, verdicts);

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
