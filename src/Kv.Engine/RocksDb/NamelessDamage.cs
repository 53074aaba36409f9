// Owns the search for a damaged table that RocksDB does not name: it reads the properties of a table before their
// checksum, and says only that their names are out of order. So the tables are looked through for one of that kind.
// The format: a footer of 53 bytes names the block of meta blocks, and that one the block of properties; each entry of
// a block is three lengths (shared with the key before, rest of the key, value), the rest of the key, the value.
using System.Buffers.Binary;
using System.Text;
using Kv.Os;

namespace Kv.Engine.RocksDb;

internal static class NamelessDamage
{
    private const string Text = "properties unsorted";
    private const int FooterBytes = 53;
    private const int BlockTrailerBytes = 5;
    private const int BlockBytesMax = 16 << 20;

    /// <summary>From this version on the footer has the size of the block right before it, not its place.</summary>
    private const uint SizeInFooterVersion = 6;

    /// <summary>The table in the folder that such an error speaks of; null = it speaks of another kind.</summary>
    internal static string? Find(string error, string folder)
    {
        try
        {
            return !error.Contains(Text, StringComparison.Ordinal)
                ? null
                : Directory.EnumerateFiles(folder, "*.sst").Order(StringComparer.Ordinal)
                    .Where(IsUnsorted).Select(Path.GetFileName).FirstOrDefault();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Whether the properties of a table cannot be what was written: their names rise.</summary>
    internal static bool IsUnsorted(string path)
    {
        try
        {
            using FileStream file = CommonFiles.OpenRead(path);
            if (file.Length < FooterBytes)
            {
                return false;
            }

            byte[] footer = ReadAt(file, file.Length - FooterBytes, FooterBytes);
            uint version = BinaryPrimitives.ReadUInt32LittleEndian(footer.AsSpan(41));
            (long Offset, long Size) place = version >= SizeInFooterVersion
                ? SizedPlace(file.Length, BinaryPrimitives.ReadUInt32LittleEndian(footer.AsSpan(13)))
                : Place(footer.AsSpan(1));
            (_, _, byte[]? properties) = Entries(ReadAt(file, place.Offset, place.Size))
                .FirstOrDefault(static entry => entry.Key == "rocksdb.properties");
            if (properties is null)
            {
                return false;
            }

            place = Place(properties);
            return Entries(ReadAt(file, place.Offset, place.Size)).Any(static entry => !entry.IsAfterLast);
        }
        catch (InvalidDataException)
        {
            // Damage of another kind, which RocksDB names.
            return false;
        }
    }

    private static (long Offset, long Size) SizedPlace(long length, uint size) =>
        (length - FooterBytes - BlockTrailerBytes - size, size);

    private static (long Offset, long Size) Place(ReadOnlySpan<byte> bytes) =>
        ((long)Number(ref bytes), (long)Number(ref bytes));

    /// <summary>One by one: damage may make the entry behind the first that is out of order unreadable.</summary>
    private static IEnumerable<(string Key, bool IsAfterLast, byte[] Value)> Entries(byte[] block)
    {
        // Behind the entries: where some of them begin, and how many of these places there are.
        long restarts = BinaryPrimitives.ReadUInt32LittleEndian(Slice(block, block.Length - 4L, 4)) & int.MaxValue;
        int end = Slice(block, 0, block.Length - 4 - (4 * restarts)).Length;
        byte[] last = [];
        for (int at = 0; at < end;)
        {
            (byte[] key, byte[] value) = Entry(block.AsSpan(0, end), last, ref at);
            yield return (Encoding.Latin1.GetString(key), last.AsSpan().SequenceCompareTo(key) < 0, value);
            last = key;
        }
    }

    private static (byte[] Key, byte[] Value) Entry(ReadOnlySpan<byte> entries, byte[] last, ref int at)
    {
        ReadOnlySpan<byte> rest = entries[at..];
        ulong shared = Number(ref rest);
        ulong more = Number(ref rest);
        ulong length = Number(ref rest);
        byte[] key = [.. Slice(last, 0, (long)shared), .. Slice(rest, 0, (long)more)];
        rest = rest[(int)more..];
        byte[] value = Slice(rest, 0, (long)length).ToArray();
        at = entries.Length - rest.Length + value.Length;
        return (key, value);
    }

    private static byte[] ReadAt(FileStream file, long offset, long size)
    {
        if (offset < 0 || size is < 4 or > BlockBytesMax || offset > file.Length - size)
        {
            throw new InvalidDataException();
        }

        byte[] bytes = new byte[size];
        file.Position = offset;
        file.ReadExactly(bytes);
        return bytes;
    }

    private static ReadOnlySpan<byte> Slice(ReadOnlySpan<byte> bytes, long start, long length) =>
        start < 0 || length < 0 || length > bytes.Length - start
            ? throw new InvalidDataException()
            : bytes.Slice((int)start, (int)length);

    /// <summary>Seven bits a byte, the lowest first.</summary>
    private static ulong Number(ref ReadOnlySpan<byte> bytes)
    {
        ulong number = 0;
        for (int i = 0; i < bytes.Length && i < 10; i++)
        {
            number |= (ulong)(bytes[i] & 0x7f) << (7 * i);
            if (bytes[i] < 0x80)
            {
                bytes = bytes[(i + 1)..];
                return number;
            }
        }

        throw new InvalidDataException();
    }
}
