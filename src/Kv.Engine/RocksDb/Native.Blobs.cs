// Declarations of rocksdb/c.h as of 11.12: blob files, and what is known of tables without reading them.
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal static unsafe partial class Native
{
    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_blob_cache")]
    internal static partial void OptionsSetBlobCache(nint options, nint cache);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_blob_compression_type")]
    internal static partial void OptionsSetBlobCompression(nint options, int type);

    /// <summary>An iterator then shows an empty value in the place of one in a blob file.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_allow_unprepared_value")]
    internal static partial void ReadOptionsSetSkipBlobs(nint readOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_create_column_family", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial nint CreateFamily(nint database, nint familyOptions, string name, byte** error);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_entries")]
    internal static partial ulong LiveFilesEntries(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_deletions")]
    internal static partial ulong LiveFilesDeletions(nint files, int index);
}
