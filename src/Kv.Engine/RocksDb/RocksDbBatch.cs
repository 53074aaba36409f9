// Owns one native write batch. One user at a time; the bytes are copied in by each call.
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed unsafe class RocksDbBatch : IEngineBatch, IRawBatch
{
    // A batch is a header of 12 bytes; a record has a kind, a family and its lengths before the bytes.
    private const int HeaderBytes = 12;
    private const int RecordBytes = 8;

    private readonly NativeBatch _handle;
    private readonly SortedPuts _run = new();
    private readonly long _blobBytesMin;

    internal RocksDbBatch(DatabaseHandle database)
    {
        _handle = new NativeBatch(database);
        _blobBytesMin = database.State.Blobs.ValueBytesMin;
        ByteCount = HeaderBytes;
    }

    public int Count { get; private set; }

    public long ByteCount { get; private set; }

    /// <summary>Ranges that the batch deletes; null = none. Those of meta are too small to count.</summary>
    public List<DeletedRange>? Deleted { get; private set; }

    /// <summary>Of data.</summary>
    internal long LongKeyBytes { get; private set; }

    internal long LargeValueBytes { get; private set; }

    internal DatabaseHandle Database => _handle.Database;

    private nint Pointer
    {
        get
        {
            ObjectDisposedException.ThrowIf(_handle.IsClosed, this);
            return _handle.Pointer;
        }
    }

    /// <summary>The native batch, with its records for the families of this generation.</summary>
    internal nint For(DatabaseHandle database)
    {
        EndRun(ColumnFamily.Data);
        _handle.MoveTo(database, keepRecords: true);
        return _handle.Pointer;
    }

    /// <remarks>After <see cref="For"/>. A write in progress changes only the header.</remarks>
    public BatchReader Read(ColumnFamily family)
    {
        nuint length;
        byte* data = Native.BatchData(_handle.Pointer, &length);
        var bytes = new ReadOnlySpan<byte>(data, checked((int)length));
        return new BatchReader(bytes[HeaderBytes..], Native.FamilyId(Database.Family(family)));
    }

    public void Put(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        ObjectDisposedException.ThrowIf(_handle.IsClosed, this);
        if (family != ColumnFamily.Data || !_run.TryAdd(key, value))
        {
            EndRun(family);
            fixed (byte* k = key, v = value)
            {
                Native.BatchPut(
                    Pointer, Database.Family(family), Native.OrEmpty(k), (nuint)key.Length, Native.OrEmpty(v),
                    (nuint)value.Length);
            }
        }

        CountKey(family, key.Length);
        LargeValueBytes += family == ColumnFamily.Data && value.Length >= _blobBytesMin ? value.Length : 0;
        Added(key.Length + value.Length);
    }

    public void Delete(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        EndRun(family);
        fixed (byte* k = key)
        {
            Native.BatchDelete(Pointer, Database.Family(family), Native.OrEmpty(k), (nuint)key.Length);
        }

        if (family != ColumnFamily.Meta)
        {
            Database.State.DeletedIn(family).Add(key);
        }

        CountKey(family, key.Length);
        Added(key.Length);
    }

    public void DeleteRange(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        Invariant.Require(start.SequenceCompareTo(end) < 0);
        EndRun(family);
        fixed (byte* s = start, e = end)
        {
            Native.BatchDeleteRange(
                Pointer, Database.Family(family), Native.OrEmpty(s), (nuint)start.Length, e, (nuint)end.Length);
        }

        if (family != ColumnFamily.Meta)
        {
            (Deleted ??= []).Add(new DeletedRange(family, start.ToArray(), end.ToArray()));
        }

        Added(start.Length + end.Length);
    }

    public void Clear()
    {
        Native.BatchClear(Pointer);
        _handle.MoveToNewest();
        _run.Clear();
        Deleted = null;
        LongKeyBytes = 0;
        LargeValueBytes = 0;
        Count = 0;
        ByteCount = HeaderBytes;
    }

    public void Dispose() => _handle.Dispose();

    /// <summary>Before a record of this family that does not join the run.</summary>
    private void EndRun(ColumnFamily family)
    {
        if (family == ColumnFamily.Data)
        {
            _run.MoveTo(Pointer, Database.Family(family));
        }
    }

    private void CountKey(ColumnFamily family, int bytes) =>
        LongKeyBytes += bytes >= LongKeys.KeyBytesMin && family == ColumnFamily.Data ? bytes : 0;

    private void Added(int bytes)
    {
        GC.KeepAlive(_handle);
        Count++;
        ByteCount += RecordBytes + bytes;
    }

    private sealed class NativeBatch : SafeHandle
    {
        internal NativeBatch(DatabaseHandle database)
            : base(0, ownsHandle: true)
        {
            // Records name column families by their handles, which live as long as their generation.
            Database = database.Hold();
            SetHandle(Native.BatchCreate());
        }

        public override bool IsInvalid => handle == 0;

        internal DatabaseHandle Database { get; private set; }

        internal nint Pointer => handle;

        /// <summary>A batch that is used again and again shall not keep a family open that was replaced.</summary>
        internal void MoveToNewest()
        {
            using DatabaseHandle.Use use = Database.Enter();
            MoveTo(use.Database, keepRecords: false);
        }

        internal void MoveTo(DatabaseHandle database, bool keepRecords)
        {
            if (database == Database)
            {
                return;
            }

            if (keepRecords)
            {
                nint moved = BatchMove.Copy(handle, Database, database.Family);
                Native.BatchDestroy(handle);
                SetHandle(moved);
            }

            bool added = false;
            database.DangerousAddRef(ref added);
            Database.DangerousRelease();
            Database = database;
        }

        protected override bool ReleaseHandle()
        {
            Native.BatchDestroy(handle);
            Database.DangerousRelease();
            return true;
        }
    }
}
