// Owns what the column family aux holds for a key beside its value (Key law).
using System.Buffers.Binary;
using Kv.Base;

namespace Kv.Protocol;

/// <summary>
/// Layout: format (1 byte, = 1), flags (1 byte: 1 = a sequence, 2 = marks of transactions, 8 = the key was put with an
/// end, 16 = a delete note), then the note's revision and time, for a sequence the next number to hand out, and for an
/// end its region time in microseconds (8 bytes each, little-endian), then to the end of the record the marks. A flag
/// that this version does not know is refused, not ignored.
/// </summary>
public static class AuxRecord
{
    private const byte Format = 1;
    private const byte HasSequence = 1;
    private const byte HasMarks = 2;
    private const byte HasExpiry = 8;
    private const byte HasNote = 16;
    private const int NoteBytes = 2 * sizeof(ulong);

    public static byte[] OfSequence(long next) => Of(next, expiry: 0, marks: default, note: default, hasSequence: true);

    /// <summary>
    /// Null = there is nothing to keep: the sequence begins at 0, no value ends, no transaction is there.
    /// </summary>
    public static byte[]? Of(long next, ulong expiry, ReadOnlySpan<byte> marks = default) =>
        Of(next, expiry, marks, note: default);

    /// <summary>Null = there is nothing to keep.</summary>
    public static byte[]? Of(long next, ulong expiry, ReadOnlySpan<byte> marks, DeleteNote note) =>
        next == 0 && expiry == 0 && marks.IsEmpty && note == default
            ? null
            : Of(next, expiry, marks, note, hasSequence: next != 0);

    /// <summary>The record with another note; null = nothing is left of it.</summary>
    public static byte[]? WithNote(ReadOnlySpan<byte> record, DeleteNote note) =>
        Of(Read(record, out ulong expiry, out ReadOnlySpan<byte> marks), expiry, marks, note);

    /// <summary>The key's last remembered delete. If the key has a value, that is newer.</summary>
    public static DeleteNote ReadNote(ReadOnlySpan<byte> record)
    {
        Read(record, out _, out _);
        return record.IsEmpty || (record[1] & HasNote) == 0 ? default : new DeleteNote(
            BinaryPrimitives.ReadUInt64LittleEndian(record[2..]),
            BinaryPrimitives.ReadUInt64LittleEndian(record[10..]));
    }

    /// <summary>
    /// The next number of the key's sequence; an empty record is none, and a sequence begins at 0. Throws
    /// <see cref="MalformedDataException"/> on a foreign record.
    /// </summary>
    public static long ReadSequence(ReadOnlySpan<byte> record) => Read(record, out _, out _);

    /// <summary>
    /// When the value ends that the key was last put with; 0 = none does. The value may be another one by now: only its
    /// own header says when it ends.
    /// </summary>
    public static ulong ReadExpiry(ReadOnlySpan<byte> record)
    {
        Read(record, out ulong expiry, out _);
        return expiry;
    }

    /// <summary>What transactions have left at the key; empty = nothing. The store knows what it means.</summary>
    public static ReadOnlySpan<byte> ReadMarks(ReadOnlySpan<byte> record)
    {
        Read(record, out _, out ReadOnlySpan<byte> marks);
        return marks;
    }

    private static byte[] Of(long next, ulong expiry, ReadOnlySpan<byte> marks, DeleteNote note, bool hasSequence)
    {
        Invariant.Require(next >= 0);
        int headBytes = 2 + (note == default ? 0 : NoteBytes);
        int fixedBytes = headBytes + (hasSequence ? sizeof(long) : 0) + (expiry > 0 ? sizeof(ulong) : 0);
        byte[] record = new byte[fixedBytes + marks.Length];
        record[0] = Format;
        record[1] = (byte)(
            (hasSequence ? HasSequence : 0) | (marks.IsEmpty ? 0 : HasMarks) | (expiry > 0 ? HasExpiry : 0));
        if (note != default)
        {
            record[1] |= HasNote;
            BinaryPrimitives.WriteUInt64LittleEndian(record.AsSpan(2), note.Revision);
            BinaryPrimitives.WriteUInt64LittleEndian(record.AsSpan(10), note.Until);
        }

        if (hasSequence)
        {
            BinaryPrimitives.WriteInt64LittleEndian(record.AsSpan(headBytes), next);
        }

        if (expiry > 0)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(record.AsSpan(fixedBytes - sizeof(ulong)), expiry);
        }

        marks.CopyTo(record.AsSpan(fixedBytes));
        return record;
    }

    private static long Read(ReadOnlySpan<byte> record, out ulong expiry, out ReadOnlySpan<byte> marks)
    {
        expiry = 0;
        marks = default;
        if (record.IsEmpty)
        {
            return 0;
        }

        byte flags = record.Length > 1 && record[0] == Format ? record[1] : (byte)0;
        bool hasSequence = (flags & HasSequence) != 0;
        bool hasExpiry = (flags & HasExpiry) != 0;
        bool hasMarks = (flags & HasMarks) != 0;
        int headBytes = 2 + ((flags & HasNote) == 0 ? 0 : NoteBytes);
        int length = headBytes + (hasSequence ? sizeof(long) : 0) + (hasExpiry ? sizeof(ulong) : 0);
        bool fits = hasMarks ? record.Length > length : record.Length == length;
        long next = fits && hasSequence ? BinaryPrimitives.ReadInt64LittleEndian(record[headBytes..]) : 0;
        if (!fits || next < 0 || flags == 0 || (flags & ~(HasSequence | HasMarks | HasExpiry | HasNote)) != 0)
        {
            throw new MalformedDataException("a record beside a key is not known to this version");
        }

        expiry = hasExpiry ? BinaryPrimitives.ReadUInt64LittleEndian(record[(length - sizeof(ulong))..]) : 0;
        marks = record[length..];
        return next;
    }
}
