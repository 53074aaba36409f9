// Owns the bytes of a batch that was filled before a family was made anew (TableDrop) and is written after: its records
// name column families by number. The form is that of RocksDB's log: 8 bytes sequence, 4 bytes count, then records of a
// kind, the family as varint, and one or two byte strings with varint lengths.
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal static unsafe class BatchMove
{
    internal const int HeaderBytes = 12;

    /// <summary>A new native batch with the same writes, for the families that <paramref name="to"/> returns.</summary>
    internal static nint Copy(nint batch, DatabaseHandle from, Func<ColumnFamily, nint> to)
    {
        nuint length;
        byte* data = Native.BatchData(batch, &length);
        var numbers = new Dictionary<uint, uint>();
        for (ColumnFamily family = ColumnFamily.Data; family <= ColumnFamily.Meta; family++)
        {
            numbers[Native.FamilyId(from.Family(family))] = Native.FamilyId(to(family));
        }

        byte[] moved = Renumber(new ReadOnlySpan<byte>(data, checked((int)length)), numbers);
        fixed (byte* bytes = moved)
        {
            return Native.BatchCreateFrom(bytes, (nuint)moved.Length);
        }
    }

    internal static byte[] Renumber(ReadOnlySpan<byte> batch, IReadOnlyDictionary<uint, uint> numbers)
    {
        var moved = new List<byte>(batch.Length + 16);
        moved.AddRange(batch[..HeaderBytes]);
        int at = HeaderBytes;
        while (at < batch.Length)
        {
            byte kind = batch[at++];
            Invariant.Require(kind is BatchReader.Deletion or BatchReader.Value or BatchReader.RangeDeletion);
            moved.Add(kind);
            AddVarint(moved, numbers[ReadVarint(batch, ref at)]);
            for (int strings = kind == BatchReader.Deletion ? 1 : 2; strings > 0; strings--)
            {
                int start = at;
                int length = checked((int)ReadVarint(batch, ref at));
                at += length;
                moved.AddRange(batch[start..at]);
            }
        }

        return [.. moved];
    }

    private static uint ReadVarint(ReadOnlySpan<byte> bytes, ref int at)
    {
        uint value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte part = bytes[at++];
            value |= (uint)(part & 0x7F) << shift;
            if (part < 0x80)
            {
                return value;
            }
        }
    }

    private static void AddVarint(List<byte> bytes, uint value)
    {
        for (; value >= 0x80; value >>= 7)
        {
            bytes.Add((byte)(value | 0x80));
        }

        bytes.Add((byte)value);
    }
}
