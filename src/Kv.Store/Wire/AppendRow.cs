// Owns one row of raft.v1.AppendRows, whose layout is described there.
using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Raft;

namespace Kv.Store.Wire;

/// <summary>An append or its response, with the sender's version of the region's membership.</summary>
internal readonly record struct AppendRow(RegionId Region, ulong ConfVersion, Message Message)
{
    private const int RowBytesMax = 13 * SpanWriter.VarUInt64BytesMax;
    private const int EntryBytesMax = SpanWriter.VarUInt64BytesMax + 1 + sizeof(uint);

    /// <summary>The payloads are shared with the entries, not copied.</summary>
    public static AppendRows Encode(ReadOnlySpan<AppendRow> rows, ArrayBufferWriter<byte> scratch)
    {
        var encoded = new AppendRows();
        encoded.Payloads.Capacity = CountEntries(rows);
        scratch.ResetWrittenCount();
        foreach (ref readonly AppendRow row in rows)
        {
            Span<byte> bytes = scratch.GetSpan(RowBytesMax + (row.Message.Entries.Count * EntryBytesMax));
            scratch.Advance(row.Write(bytes, encoded));
        }

        encoded.Rows = ByteString.CopyFrom(scratch.WrittenSpan);
        return encoded;
    }

    /// <summary>
    /// Adds the rows to a list. False = some are left out: a row with a payload that fails its CRC (Bytes law), or
    /// everything from a malformed row on.
    /// </summary>
    public static bool TryDecode(AppendRows encoded, List<AppendRow> rows)
    {
        var reader = new SpanReader(encoded.Rows.Span);
        int payload = 0;
        bool isWhole = true;
        try
        {
            while (!reader.AtEnd)
            {
                if (Read(ref reader, encoded, ref payload) is { } row)
                {
                    rows.Add(row);
                }
                else
                {
                    isWhole = false;
                }
            }
        }
        catch (MalformedDataException)
        {
            return false;
        }

        return isWhole;
    }

    public RaftMessage ToWire()
    {
        RaftMessage wire = RaftWire.ToWire(Region, Message);
        wire.ConfVersion = ConfVersion;
        return wire;
    }

    private static int CountEntries(ReadOnlySpan<AppendRow> rows)
    {
        int count = 0;
        foreach (ref readonly AppendRow row in rows)
        {
            count += row.Message.Entries.Count;
        }

        return count;
    }

    private static AppendRow? Read(ref SpanReader reader, AppendRows encoded, ref int payload)
    {
        var kind = (MessageKind)reader.ReadVarInt32(byte.MaxValue);
        bool reject = reader.ReadVarInt32(1) == 1;
        var region = new RegionId(reader.ReadVarUInt64());
        ulong confVersion = reader.ReadVarUInt64();
        LogIndex previous;
        Entry[] entries;
        var message = new Message
        {
            Kind = kind,
            Reject = reject,
            From = new PeerId(reader.ReadVarUInt64()),
            To = new PeerId(reader.ReadVarUInt64()),
            Term = new Term(reader.ReadVarUInt64()),
            LogIndex = previous = new LogIndex(reader.ReadVarUInt64()),
            LogTerm = new Term(reader.ReadVarUInt64()),
            Commit = new LogIndex(reader.ReadVarUInt64()),
            RejectHint = new LogIndex(reader.ReadVarUInt64()),
            SentAt = new Instant(reader.ReadInt64()),
            Entries = entries =
                reader.ReadVarInt32(encoded.Payloads.Count - payload) is > 0 and int count ? new Entry[count] : [],
        };
        bool isValid = RaftWire.LaneOf(kind) == Lane.Append;
        for (int i = 0; i < entries.Length; i++)
        {
            entries[i] = new Entry(
                new LogIndex(previous.Value + 1 + (ulong)i),
                new Term(reader.ReadVarUInt64()),
                (EntryKind)reader.ReadVarInt32((int)EntryKind.ConfChange),
                encoded.Payloads[payload++].Memory,
                reader.ReadUInt32());
            isValid &= Crc32C.Compute(entries[i].Data.Span) == entries[i].DataCrc;
        }

        return isValid ? new AppendRow(region, confVersion, message) : null;
    }

    private static void WriteVarints(Span<byte> bytes, ref int at, params ReadOnlySpan<ulong> values)
    {
        foreach (ulong value in values)
        {
            at += SpanWriter.WriteVarUInt64(bytes[at..], value);
        }
    }

    private int Write(Span<byte> bytes, AppendRows encoded)
    {
        Message message = Message;
        int at = 0;
        WriteVarints(
            bytes, ref at, (ulong)message.Kind, message.Reject ? 1UL : 0, Region.Value, ConfVersion, message.From.Value,
            message.To.Value, message.Term.Value, message.LogIndex.Value, message.LogTerm.Value, message.Commit.Value,
            message.RejectHint.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[at..], message.SentAt.Nanoseconds);
        at += sizeof(long);
        WriteVarints(bytes, ref at, (ulong)message.Entries.Count);
        for (int i = 0; i < message.Entries.Count; i++)
        {
            Entry entry = message.Entries[i];
            Invariant.Require(entry.Index.Value == message.LogIndex.Value + 1 + (ulong)i);
            WriteVarints(bytes, ref at, entry.Term.Value, (ulong)entry.Kind);
            BinaryPrimitives.WriteUInt32LittleEndian(bytes[at..], entry.DataCrc);
            at += sizeof(uint);
            encoded.Payloads.Add(UnsafeByteOperations.UnsafeWrap(entry.Data));
        }

        return at;
    }
}
