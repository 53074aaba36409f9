// Owns the callbacks that RocksDB's own threads call. Only errors, finished flushes and beginning compactions are
// listened to; the C API wants a function for every event.
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal static unsafe class ErrorListener
{
    // BackgroundErrorReason of rocksdb/listener.h.
    private const uint Compaction = 1;
    private const uint FileOpen = 7;

    /// <summary>Tells the log what background work meets. The options own the listener from now on.</summary>
    internal static void Add(nint options, DamageLog log, FlushedPosition flushed)
    {
        nint state = GCHandle.ToIntPtr(GCHandle.Alloc(new State(log, flushed)));
        Native.OptionsAddListener(options, Native.ListenerCreate(
            state, &Free, &Ignore, &OnFlushed, &OnCompacting, &Ignore, &IgnoreShort, &IgnoreShort, &Ignore,
            &OnBackgroundError, &IgnoreShort, &IgnoreShort));
    }

    [UnmanagedCallersOnly]
    private static void Free(nint state) => GCHandle.FromIntPtr(state).Free();

    [UnmanagedCallersOnly]
    private static void Ignore(nint state, nint database, nint info)
    {
    }

    [UnmanagedCallersOnly]
    private static void IgnoreShort(nint state, nint info)
    {
    }

    [UnmanagedCallersOnly]
    private static void OnFlushed(nint state, nint database, nint info) =>
        (GCHandle.FromIntPtr(state).Target as State)?.Flushed.RaiseTo(Native.FlushLargestSequence(info));

    [UnmanagedCallersOnly]
    private static void OnCompacting(nint state, nint database, nint info) => CompactionPriority.LowerCallingThread();

    /// <summary>RocksDB refuses writes after an error unless it is reset here.</summary>
    [UnmanagedCallersOnly]
    private static void OnBackgroundError(nint state, uint reason, nint status)
    {
        byte* error = null;
        Native.StatusError(status, &error);
        if (error is null || GCHandle.FromIntPtr(state).Target is not State { Log: var log })
        {
            return;
        }

        string text = RocksDbError.Take(error);
        if (reason is Compaction or FileOpen && log.TakeBackgroundError(text, reason == Compaction))
        {
            Native.ResetStatus(status);
        }
    }

    private sealed record State(DamageLog Log, FlushedPosition Flushed);
}
