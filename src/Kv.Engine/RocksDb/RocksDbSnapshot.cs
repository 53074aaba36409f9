// Owns one snapshot of the database. Invariant: the read options name a snapshot that is not released before they are
// gone.
using System.Buffers;
using System.Runtime.InteropServices;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

internal sealed class RocksDbSnapshot : IEngineSnapshot
{
    private readonly DatabaseHandle _database;
    private readonly SnapshotHandle _snapshot;
    private readonly ViewGaps _gaps;

    internal RocksDbSnapshot(DatabaseHandle database)
    {
        _database = database;
        _snapshot = database.State.Gaps.TakeView(database, static database => new SnapshotHandle(database), out _gaps);
    }

    public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        byte[]? value = ReadView.Get(_database, _snapshot.ReadOptions, family, key);
        GC.KeepAlive(_snapshot);
        return value;
    }

    public bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        bool found = ReadView.TryRead(_database, _snapshot.ReadOptions, family, key, state, read);
        GC.KeepAlive(_snapshot);
        return found;
    }

    public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        Open(new WalkRange(_database, family, start, end.GetValueOrDefault(), WalkKind.Short));

    public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        Open(new WalkRange(_database, family, start, end.GetValueOrDefault(), WalkKind.Long));

    public void Dispose() => _snapshot.Dispose();

    private IEngineIterator Open(WalkRange range)
    {
        RocksDbIterator rows = _database.Iterate(range, _snapshot.Pointer);
        GC.KeepAlive(_snapshot);
        return GapIterator.Wrap(range, rows, _gaps);
    }

    private sealed class SnapshotHandle : SafeHandle
    {
        private readonly DatabaseHandle _database;
        private readonly nint _readOptions;

        internal SnapshotHandle(DatabaseHandle database)
            : base(0, ownsHandle: true)
        {
            _database = database.Hold();
            SetHandle(Native.CreateSnapshot(database.Pointer));
            _readOptions = Native.ReadOptionsCreate();
            Native.ReadOptionsSetSnapshot(_readOptions, handle);
        }

        public override bool IsInvalid => handle == 0;

        internal nint Pointer
        {
            get
            {
                ObjectDisposedException.ThrowIf(IsClosed, typeof(RocksDbSnapshot));
                return handle;
            }
        }

        internal nint ReadOptions
        {
            get
            {
                ObjectDisposedException.ThrowIf(IsClosed, typeof(RocksDbSnapshot));
                return _readOptions;
            }
        }

        protected override bool ReleaseHandle()
        {
            Native.ReadOptionsDestroy(_readOptions);
            Native.ReleaseSnapshot(_database.Pointer, handle);
            _database.DangerousRelease();
            return true;
        }
    }
}
