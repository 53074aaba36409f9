// Owns the attempts to ingest one table, the cheapest first. RocksDB links the file where it can. It stops all writes
// while it flushes a memtable that the table overlaps, so that flush is made beforehand.
using System.Runtime.InteropServices;
using Kv.Engine.Files;

namespace Kv.Engine.RocksDb;

internal static unsafe class TableIngest
{
    /// <summary>Returns RocksDB's error; null = done.</summary>
    /// <param name="path">The table's file.</param>
    /// <param name="engineFolder">Where a copy would go.</param>
    /// <param name="attempt">Makes one attempt with RocksDB's options.</param>
    /// <param name="flush">Flushes all memtables, while writes continue.</param>
    /// <exception cref="EngineFullException">The file has to be copied, and there is no space for that.</exception>
    public static string? Run(string path, string engineFolder, Func<nint, string?> attempt, Action flush)
    {
        bool mayLink = true;
        string? Attempt(bool mayFlush)
        {
            using var options = new NativeObject(Native.IngestOptionsCreate(), &Native.IngestOptionsDestroy);
            Native.IngestOptionsSetLinkFiles(options.Pointer, mayLink ? (byte)1 : (byte)0);
            Native.IngestOptionsAllowCopy(options.Pointer, 0);
            Native.IngestOptionsAllowBlockingFlush(options.Pointer, mayFlush ? (byte)1 : (byte)0);
            return attempt(options.Pointer);
        }

        string? error = Attempt(mayFlush: false);
        if (error is null)
        {
            return null;
        }

        // The C API gives statuses as text only, and a failed link has either one. Any other cause fails the copy too.
        if ((error.StartsWith("Not implemented", StringComparison.Ordinal)
            || error.StartsWith("IO error", StringComparison.Ordinal)) && File.Exists(path))
        {
            TableRoom.Require(new PosixFileSystem(), engineFolder, path, new FileInfo(path).Length);
            mayLink = false;
        }

        if (!mayLink || error.Contains("requires flush", StringComparison.Ordinal))
        {
            flush();
        }

        return TryAgain.Repeat(() => Attempt(mayFlush: true), Thread.Sleep);
    }

    /// <summary>Returns RocksDB's error; null = done.</summary>
    public static string? Call(DatabaseHandle.Use use, ColumnFamily family, string path, nint options)
    {
        byte* error = null;
        var name = (byte*)Marshal.StringToCoTaskMemUTF8(path);
        Native.IngestExternalFiles(use.Pointer, use.Family(family), &name, count: 1, options, &error);
        Marshal.FreeCoTaskMem((nint)name);
        return error is null ? null : RocksDbError.Take(error);
    }
}
