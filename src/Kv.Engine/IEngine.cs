// Owns the contract of the key-value engine below regions. Two implementations: RocksDB and memory; one conformance
// suite.
// Keys order as unsigned bytes. Nothing here knows regions, raft or the meaning of a value.
using System.Buffers;

namespace Kv.Engine;

/// <summary>The kinds of data. Region data of all kinds lies under the same key (Key law).</summary>
public enum ColumnFamily : byte
{
    /// <summary>User and system values.</summary>
    Data = 0,

    /// <summary>Locks and sequences, under the key they belong to.</summary>
    Aux = 1,

    /// <summary>What this store knows of its peers: descriptors, applied state, outcome rows, identity.</summary>
    Meta = 2,
}

/// <summary>What a read that may not wait for the disk has found.</summary>
public enum CachedRead : byte
{
    /// <summary>The key is absent.</summary>
    Absent = 0,

    /// <summary>The value was handed over.</summary>
    Found = 1,

    /// <summary>Only the disk can tell: nothing is known, nothing was handed over.</summary>
    NotInMemory = 2,
}

/// <summary>Whose table files an engine writes and ingests. Travels with snapshots: never renumbered.</summary>
public enum TableFormat : byte
{
    None = 0,
    RocksDb = 1,
    Memory = 2,
}

/// <summary>
/// A table file in which damage was found. Keys are the first and last that the file holds, both included.
/// </summary>
/// <param name="Family">The column family it is a part of.</param>
/// <param name="File">Its name, without a folder.</param>
/// <param name="FirstKey">No key of the table is below.</param>
/// <param name="LastKey">No key of the table is above.</param>
/// <param name="Reason">What was found, in one line.</param>
public sealed record TableDamage(ColumnFamily Family, string File, byte[] FirstKey, byte[] LastKey, string Reason);

/// <summary>
/// An ordered byte store with atomic batches over its column families. All members may be called from any thread,
/// except that one batch, one iterator and one snapshot each have one user at a time. Failures of the disk below throw
/// <see cref="EngineException"/>; after a failed write the engine refuses every further write. A damaged table is no
/// failed write: reads that need it throw <see cref="EngineDamagedException"/>, and everything else goes on.
/// </summary>
public interface IEngine : IEngineReader, IDisposable
{
    /// <summary>
    /// A frozen view of all column families at one moment. Dispose it: an open snapshot pins old versions.
    /// </summary>
    IEngineSnapshot Snapshot();

    /// <summary>
    /// Reads the newest state as <see cref="IEngineReader.TryRead{TState}"/> does, but never waits for the disk. For
    /// threads that many requests share.
    /// </summary>
    CachedRead TryReadCached<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read);

    /// <summary>An empty batch. It may be cleared and used again.</summary>
    IEngineBatch NewBatch();

    /// <summary>
    /// Applies the batch atomically over all column families. With <paramref name="sync"/> it, and every batch before
    /// it, is durable on return; without, a power cut keeps some prefix of the batches written since the last sync (Cut
    /// law).
    /// </summary>
    void Write(IEngineBatch batch, bool sync);

    /// <summary>Makes every batch written so far durable (syncs the write-ahead log, and checks that it did).</summary>
    void SyncWal();

    /// <summary>
    /// Lets an engine that flushes often at this rate of writes skip its write-ahead log, until the next sync, which
    /// then costs a flush. The end of the process loses what a power cut would.
    /// </summary>
    /// <returns>
    /// All batches so far are durable once <see cref="FlushedPosition"/> has reached this. Null = the caller has to
    /// sync the log, which also turns it on.
    /// </returns>
    ulong? TrySkipWal(long bytesPerSecond) => null;

    ulong FlushedPosition => 0;

    /// <summary>Whether the write-ahead log is skipped now, so that a sync would cost a flush.</summary>
    bool SkipsWal => false;

    /// <summary>
    /// Writes a batch durably, also while the write-ahead log is skipped. A crash may then keep it and lose earlier
    /// batches, so it must depend only on those that are durable.
    /// </summary>
    void WriteAhead(IEngineBatch batch) => Write(batch, sync: true);

    /// <summary>
    /// Makes every batch written so far durable. Unlike <see cref="SyncWal"/> it leaves a skipped write-ahead log
    /// skipped, so only the caller waits for the flush.
    /// </summary>
    void MakeDurable() => SyncWal();

    /// <summary>How far flushes and compactions are behind the writes. Cheap, any thread.</summary>
    EngineBacklog Backlog => EngineBacklog.None;

    /// <summary>The most that a compaction of level 0 would rewrite now. Cheap, any thread.</summary>
    long Level0CompactionBytes => 0;

    /// <summary>Whether there is so much data that many reads wait for the disk. Cheap, any thread.</summary>
    bool ExceedsMemory => false;

    /// <summary>
    /// Writes memory tables of every column family to sorted files. For tests and shutdown, not needed for durability.
    /// </summary>
    void Flush();

    /// <summary>
    /// Rough bytes on disk and in memory between the bounds; null bounds are open. An estimate, never exact.
    /// </summary>
    ulong EstimateBytes(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> endOrEmpty);

    /// <summary>Rough keys of data, if the engine can tell without reading rows. One thread at a time.</summary>
    ulong? EstimateKeys(byte[] start, byte[] end) => null;

    /// <summary>Rough bytes of data in table files and in blob files, also of overwritten and deleted rows.</summary>
    (ulong Tables, ulong Blobs) EstimateFileBytes(byte[] start, byte[] end) => default;

    /// <summary>As Walk over data, for the rows that are in no such file yet.</summary>
    IEngineIterator WalkUnflushed(byte[] start, byte[] end) => Walk(ColumnFamily.Data, start, end);

    /// <summary>As Walk over data, for a caller that needs only keys: a large value may appear empty.</summary>
    IEngineIterator WalkKeys(byte[] start, byte[] end) => Walk(ColumnFamily.Data, start, end);

    /// <summary>The list of the engine's files as the open found it; the default value where none is kept.</summary>
    EngineManifest FoundManifest => default;

    /// <summary>The same as it is now, durable on return. One thread at a time.</summary>
    EngineManifest SyncManifest() => default;

    /// <summary>The only format that <see cref="IngestTable"/> takes.</summary>
    TableFormat TableFormat { get; }

    /// <summary>A writer of one sorted table file outside the engine, for <see cref="IngestTable"/>.</summary>
    IEngineTableWriter NewTableWriter(string path);

    /// <summary>
    /// Ingests a table: its range tombstones and keys win over everything written before. Durable on return, as a batch
    /// of <see cref="WriteAhead"/> is. The file stays, and may be deleted but not changed: the engine may have linked
    /// it. A file that is no whole table is refused and changes nothing.
    /// </summary>
    void IngestTable(ColumnFamily family, string path);

    /// <summary>
    /// Damaged tables found since the open (by reads, walks or compactions) that are still a part of the engine. Cheap,
    /// any thread.
    /// </summary>
    IReadOnlyList<TableDamage> DamagedTables { get; }

    /// <summary>
    /// Takes the table out of the engine with all that it holds. The caller has given up everything between its keys,
    /// and put that down durably. Durable on return; writes wait meanwhile. What a read finds between those keys
    /// afterwards means nothing. Nothing happens when the table is no part of the engine any more. Throws
    /// <see cref="EngineDamagedException"/> when another table, which it names, has to be given up as well before
    /// either can go.
    /// </summary>
    /// <remarks>
    /// Whatever its outcome, every older snapshot and iterator throws <see cref="TableDroppedException"/> from then on,
    /// and new ones wait for its end (Drop law).
    /// </remarks>
    void DropTable(TableDamage table);

    /// <summary>
    /// The same, where <paramref name="rows"/> has been written and holds all that the table's family has to keep. An
    /// engine that cannot keep the other tables replaces the family with these rows, atomically.
    /// </summary>
    void DropTable(TableDamage table, IEngineBatch rows) => DropTable(table);
}

/// <summary>Reads, from the newest state (engine) or a frozen one (snapshot).</summary>
public interface IEngineReader
{
    /// <summary>The value, copied; null = absent. An empty value is not absent.</summary>
    byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key);

    /// <summary>
    /// Hands the value to <paramref name="read"/> without copying it; the span ends with the call. False = absent, not
    /// called.
    /// </summary>
    bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read);

    /// <summary>
    /// An unpositioned iterator over [start, end) on a view frozen now (or at the snapshot). An empty
    /// <paramref name="start"/> is the first key; a null or empty <paramref name="end"/> is past the last (a null array
    /// converts to an empty memory, so the two must mean the same).
    /// </summary>
    IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end);

    /// <summary>As Iterate, for long walks: checks what it reads and leaves the block cache alone.</summary>
    IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end);
}

/// <summary>
/// A frozen view. See <see cref="IEngine.Snapshot"/>. Once a table is dropped, its reads and the moves of its iterators
/// throw <see cref="TableDroppedException"/>. A value that such a read has handed over means nothing.
/// </summary>
public interface IEngineSnapshot : IEngineReader, IDisposable;

/// <summary>
/// Walks keys inside its bounds, both ways. Spans are valid until the next move or dispose. Once a table is dropped,
/// every move throws <see cref="TableDroppedException"/>.
/// </summary>
public interface IEngineIterator : IDisposable
{
    /// <summary>
    /// Whether it stands on a key. A failed read throws instead of ending the walk, and leaves it on none.
    /// </summary>
    bool Valid { get; }

    ReadOnlySpan<byte> Key { get; }

    ReadOnlySpan<byte> Value { get; }

    /// <summary>The deleted rows that its moves have stepped over, if the engine counts them.</summary>
    long SkippedCount => 0;

    void SeekToFirst();

    void SeekToLast();

    /// <summary>To the first key at or after <paramref name="key"/>, inside the bounds.</summary>
    void Seek(ReadOnlySpan<byte> key);

    /// <summary>To the last key at or before <paramref name="key"/>, inside the bounds.</summary>
    void SeekForPrev(ReadOnlySpan<byte> key);

    void Next();

    void Prev();

    /// <summary>
    /// Moves forward until it stands on a row that is not accepted, or on none. It costs less than a move for each row.
    /// The test must not call the engine, and what it has seen means nothing if this throws.
    /// </summary>
    void NextWhile(RowTest accepts)
    {
        while (Valid && accepts(Key, Value))
        {
            Next();
        }
    }
}

public delegate bool RowTest(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

/// <summary>Writes to be applied together, in order. Bytes are copied in at once.</summary>
public interface IEngineBatch : IDisposable
{
    int Count { get; }

    /// <summary>Rough size in bytes, to decide when to write.</summary>
    long ByteCount { get; }

    void Put(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    void Delete(ColumnFamily family, ReadOnlySpan<byte> key);

    /// <summary>Deletes [start, end). Requires start before end.</summary>
    void DeleteRange(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end);

    void Clear();
}

/// <summary>Builds one table file: range tombstones first, then keys in rising order.</summary>
public interface IEngineTableWriter : IDisposable
{
    void DeleteRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end);

    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Ends the file and returns its bytes. A file with neither keys nor tombstones cannot be ended.</summary>
    long Finish();
}

/// <summary>
/// The disk below the engine failed, or the engine was closed by an earlier failure. Final for this engine, unless it
/// is an <see cref="EngineDamagedException"/> or an <see cref="EngineFullException"/>.
/// </summary>
public class EngineException : Exception
{
    public EngineException(string message)
        : base(message)
    {
    }

    public EngineException(string message, Exception inner)
        : base(message, inner)
    {
    }
}

/// <summary>
/// A read or a walk met damage. The engine lives on; everything that lies elsewhere can be read and written.
/// </summary>
/// <remarks>
/// Until the table is dropped, reads right beside its keys may meet it too: a walk looks one step beyond its bounds,
/// and young tables are looked into whatever keys they hold.
/// </remarks>
public class EngineDamagedException : EngineException
{
    public EngineDamagedException(string message, TableDamage? table)
        : base(message) => Table = table;

    /// <summary>
    /// The damaged table; null when it cannot be told, or when the engine has gone on without it meanwhile: a new read
    /// then shows what is there.
    /// </summary>
    public TableDamage? Table { get; }
}

/// <summary>
/// The disk has no room for a table that was to be taken over. The engine is as it was: it can be tried again.
/// </summary>
public sealed class EngineFullException(string message) : EngineException(message);

/// <summary>
/// The engine's own write-ahead log is damaged, or a file of it missing, before things that its tables hold already: no
/// moment is left that the whole engine could go back to.
/// </summary>
public sealed class EngineLogDamagedException(string message) : EngineException(message);
