// Owns the list of table files that a database consists of now.
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

/// <summary>One table file of the newest state. The keys are the first and the last that it may hold.</summary>
internal readonly record struct LiveTable(
    string FamilyName, string File, int Level, long Bytes, byte[] FirstKey, byte[] LastKey, long RowCount);

internal static unsafe class LiveTables
{
    internal static LiveTable? Find(nint database, string file) => Where(database, name => name == file) switch
    {
        [LiveTable table, ..] => table,
        _ => null,
    };

    internal static List<LiveTable> Where(nint database, Predicate<string> isWanted)
    {
        nint files = Native.LiveFiles(database);
        try
        {
            var tables = new List<LiveTable>();
            int count = Native.LiveFilesCount(files);
            for (int i = 0; i < count; i++)
            {
                // RocksDB puts a slash before the name.
                string file = Text(Native.LiveFilesName(files, i)).TrimStart('/');
                if (isWanted(file))
                {
                    nuint length;
                    byte[] first = Copy(Native.LiveFilesSmallestKey(files, i, &length), length);
                    byte[] last = Copy(Native.LiveFilesLargestKey(files, i, &length), length);
                    tables.Add(new LiveTable(
                        Text(Native.LiveFilesFamily(files, i)), file, Native.LiveFilesLevel(files, i),
                        (long)Native.LiveFilesSize(files, i), first, last,
                        (long)(Native.LiveFilesEntries(files, i) - Native.LiveFilesDeletions(files, i))));
                }
            }

            return tables;
        }
        finally
        {
            Native.LiveFilesDestroy(files);
        }
    }

    private static string Text(byte* text) => Marshal.PtrToStringUTF8((nint)text) ?? "";

    private static byte[] Copy(byte* bytes, nuint length) => new ReadOnlySpan<byte>(bytes, (int)length).ToArray();
}
