using System.Buffers;
using Kv.Base;
using Kv.Engine.Files;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>
/// Writes a file of steps under a temporary name, and removes it unless it was renamed. Memory: one block, and the
/// index.
/// </summary>
internal sealed class StepFileWriter : IDisposable
{
    /// <summary>Syncing a large file at once would make the stores wait for the disk, if they have the same.</summary>
    private const long SyncBytes = 2 << 20;

    private readonly IFileSystem _files;
    private readonly IFile _file;
    private readonly long _firstStep;
    private readonly int _blockBytes;
    private readonly ArrayBufferWriter<byte> _block = new();
    private readonly ArrayBufferWriter<byte> _index = new();
    private ReadOnlyMemory<byte> _firstKey;
    private ReadOnlyMemory<byte> _lastKey;
    private long _syncedBytes;

    public StepFileWriter(IFileSystem files, string path, long firstStep, int blockBytes)
    {
        (_files, Path, _firstStep, _blockBytes) = (files, path, firstStep, blockBytes);
        _file = files.Open(path, create: true);
    }

    public string Path { get; }

    /// <summary>Of the file so far.</summary>
    public long Bytes { get; private set; }

    public int IndexBytes => _index.WrittenCount;

    /// <summary>Rows need not rise, but each fall begins a new block. Those of one key come by rising steps.</summary>
    public void Add(StepRow row)
    {
        if (_block.WrittenCount >= _blockBytes || row.Row.Key.Span.SequenceCompareTo(_lastKey.Span) < 0)
        {
            EndBlock();
        }

        _firstKey = _block.WrittenCount == 0 ? row.Row.Key : _firstKey;
        _lastKey = row.Row.Key;
        new SpanWriter(_block).WriteVarUInt64((ulong)(row.Step - _firstStep));
        RowCodec.Write(_block, row.Row);
    }

    /// <summary>Makes the file durable, and closes it: some network shares cannot rename an open file.</summary>
    /// <param name="summary">Of its steps.</param>
    /// <param name="revisions">Of each step's view.</param>
    public void Finish(StepSummary summary, IEnumerable<RevisionMap> revisions)
    {
        EndBlock();
        FileSection index = Append(_index.WrittenSpan);
        StepFormat.WriteRevisions(_block, revisions);
        FileSection ofRevisions = Append(_block.WrittenSpan);
        _block.ResetWrittenCount();
        StepFormat.WriteSummary(_block, summary, index, ofRevisions);
        uint checksum = Crc32C.Compute(_block.WrittenSpan);
        var trailer = new SpanWriter(_block);
        trailer.WriteUInt32((uint)_block.WrittenCount);
        trailer.WriteUInt32(checksum);
        Append(_block.WrittenSpan);
        _file.SyncData(SyncSites.BackupSync);
        _file.Dispose();
    }

    public void Dispose()
    {
        _file.Dispose();
        if (_files.FileExists(Path))
        {
            _files.Delete(Path);
        }
    }

    private void EndBlock()
    {
        if (_block.WrittenCount > 0)
        {
            StepFormat.WriteBlockEntry(
                _index, new RowBlock(Append(_block.WrittenSpan), _firstKey.ToArray(), _lastKey.ToArray()));
            _block.ResetWrittenCount();
        }
    }

    private FileSection Append(ReadOnlySpan<byte> bytes)
    {
        if (Bytes == 0)
        {
            _file.WriteAt(0, StepFormat.Header, SyncSites.BackupWrite);
            Bytes = StepFormat.Header.Length;
        }

        var section = new FileSection(Bytes, bytes.Length, Crc32C.Compute(bytes));
        _file.WriteAt(Bytes, bytes, SyncSites.BackupWrite);
        Bytes = section.End;
        if (Bytes - _syncedBytes >= SyncBytes)
        {
            _file.SyncData(SyncSites.BackupSync);
            _syncedBytes = Bytes;
        }

        return section;
    }
}
