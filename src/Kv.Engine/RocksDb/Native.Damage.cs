// Declarations of rocksdb/c.h as of 11.12: errors met in the background, and taking tables out. What is returned as a
// name is RocksDB's own memory and ends with the object asked.
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal static unsafe partial class Native
{
    /// <summary>Wants a function for every event; the last two are stalls and sealed memory tables.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_eventlistener_create")]
    internal static partial nint ListenerCreate(
        nint state,
        delegate* unmanaged<nint, void> destructor,
        delegate* unmanaged<nint, nint, nint, void> onFlushBegin,
        delegate* unmanaged<nint, nint, nint, void> onFlushCompleted,
        delegate* unmanaged<nint, nint, nint, void> onCompactionBegin,
        delegate* unmanaged<nint, nint, nint, void> onCompactionCompleted,
        delegate* unmanaged<nint, nint, void> onSubcompactionBegin,
        delegate* unmanaged<nint, nint, void> onSubcompactionCompleted,
        delegate* unmanaged<nint, nint, nint, void> onFileIngested,
        delegate* unmanaged<nint, uint, nint, void> onBackgroundError,
        delegate* unmanaged<nint, nint, void> onStallChanged,
        delegate* unmanaged<nint, nint, void> onMemoryTableSealed);

    /// <summary>Takes ownership of the listener.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_options_add_eventlistener")]
    internal static partial void OptionsAddListener(nint options, nint listener);

    [LibraryImport(Library, EntryPoint = "rocksdb_status_ptr_get_error")]
    internal static partial void StatusError(nint status, byte** error);

    [LibraryImport(Library, EntryPoint = "rocksdb_reset_status")]
    internal static partial void ResetStatus(nint status);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles")]
    internal static partial nint LiveFiles(nint database);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_destroy")]
    internal static partial void LiveFilesDestroy(nint files);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_count")]
    internal static partial int LiveFilesCount(nint files);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_column_family_name")]
    internal static partial byte* LiveFilesFamily(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_name")]
    internal static partial byte* LiveFilesName(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_level")]
    internal static partial int LiveFilesLevel(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_size")]
    internal static partial nuint LiveFilesSize(nint files, int index);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_smallestkey")]
    internal static partial byte* LiveFilesSmallestKey(nint files, int index, nuint* length);

    [LibraryImport(Library, EntryPoint = "rocksdb_livefiles_largestkey")]
    internal static partial byte* LiveFilesLargestKey(nint files, int index, nuint* length);

    /// <summary>Drops the files that lie between the keys, both included, but none of the youngest level.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_delete_file_in_range_cf")]
    internal static partial void DeleteFilesInRange(
        nint database, nint family, byte* start, nuint startLength, byte* end, nuint endLength, byte** error);

    [LibraryImport(
        Library, EntryPoint = "rocksdb_list_column_families", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial byte** ListFamilies(nint options, string folder, nuint* count, byte** error);

    [LibraryImport(Library, EntryPoint = "rocksdb_list_column_families_destroy")]
    internal static partial void ListFamiliesDestroy(byte** names, nuint count);

    /// <summary>Durable on return. Its handle stays, and can be read from, until it is destroyed.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_drop_column_family")]
    internal static partial void DropFamily(nint database, nint family, byte** error);

    [LibraryImport(Library, EntryPoint = "rocksdb_column_family_handle_get_id")]
    internal static partial uint FamilyId(nint family);

    [LibraryImport(Library, EntryPoint = "rocksdb_set_options_cf")]
    internal static partial void SetFamilyOptions(
        nint database, nint family, int count, byte** names, byte** values, byte** error);

    /// <summary>Flushes the family and links its files into a new folder; returns what RocksDB knows of them.</summary>
    [LibraryImport(
        Library, EntryPoint = "rocksdb_checkpoint_export_column_family", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial nint ExportFamily(nint checkpoint, nint family, string folder, byte** error);

    [LibraryImport(Library, EntryPoint = "rocksdb_export_import_files_metadata_destroy")]
    internal static partial void ExportDestroy(nint exported);

    [LibraryImport(Library, EntryPoint = "rocksdb_import_column_family_options_create")]
    internal static partial nint ImportOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_import_column_family_options_destroy")]
    internal static partial void ImportOptionsDestroy(nint importOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_import_column_family_options_set_move_files")]
    internal static partial void ImportOptionsSetMoveFiles(nint importOptions, byte value);

    [LibraryImport(
        Library, EntryPoint = "rocksdb_create_column_family_with_import", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial nint ImportFamily(
        nint database, nint familyOptions, string name, nint importOptions, nint exported, byte** error);

    [LibraryImport(Library, EntryPoint = "rocksdb_sstfilewriter_delete")]
    internal static partial void TableWriterDelete(nint writer, byte* key, nuint keyLength, byte** error);
}
