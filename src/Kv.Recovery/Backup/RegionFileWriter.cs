using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;

namespace Kv.Recovery.Backup;

/// <summary>
/// Writes the file of a region. Until <see cref="Finish"/> it has another name, so that a half written one is never
/// taken for it. Memory: one block.
/// </summary>
internal sealed class RegionFileWriter : IDisposable
{
    /// <summary>
    /// Synced at a time: a whole region at once would make the stores wait for the disk, if they have the same.
    /// </summary>
    private const long SyncBytes = 1 << 19;

    private readonly IFileSystem _files;
    private readonly string _folder;
    private readonly BackupRegion _region;
    private readonly RowTally _tally;
    private readonly ArrayBufferWriter<byte> _block = new(BackupFormat.BlockBytesTarget * 2);
    private readonly IFile _file;
    private long _length;
    private long _synced;
    private uint _checksum;

    public RegionFileWriter(IFileSystem files, string folder, Guid backup, BackupRegion region)
    {
        (_files, _folder, _region, _tally) = (files, folder, region, new RowTally(region));
        _file = files.Open(PartPath, create: true);
        byte[] header = Header(backup, region.Number);
        _file.WriteAt(0, header, SyncSites.BackupWrite);
        _length = header.Length;
        _checksum = Crc32C.Compute(header);
        BeginBlock();
    }

    private string FinalPath => Path.Combine(_folder, BackupFormat.FileName(_region.Number));

    private string PartPath => FinalPath + BackupFormat.PartSuffix;

    /// <summary>What the file of this region in this backup begins with.</summary>
    public static byte[] Header(Guid backup, int number)
    {
        var header = new ArrayBufferWriter<byte>(BackupFormat.FileHeaderBytes);
        var writer = new SpanWriter(header);
        writer.WriteRaw(BackupFormat.Magic);
        writer.WriteUInt32(BackupFormat.Version);
        writer.WriteUInt32((uint)number);
        writer.WriteRaw(backup.ToByteArray());
        return header.WrittenSpan.ToArray();
    }

    /// <summary>Of a block with its length in front, behind the block or header with that checksum.</summary>
    public static uint ChecksumOf(uint before, ReadOnlySpan<byte> length, ReadOnlySpan<byte> body) =>
        Crc32C.Extend(Crc32C.Extend(before, length), body);

    /// <exception cref="MalformedDataException">The row does not belong here.</exception>
    public void Add(KvViewRow row)
    {
        _tally.Add(row);
        RowCodec.Write(_block, row);
        if (_block.WrittenCount >= BackupFormat.BlockBytesTarget)
        {
            EndBlock();
        }
    }

    /// <summary>Makes the file durable under its name, and returns the region with what is in it.</summary>
    public BackupRegion Finish()
    {
        if (_block.WrittenCount > BackupFormat.BlockHeaderBytes)
        {
            EndBlock();
        }

        _file.SyncData(SyncSites.BackupSync);

        // Some network shares cannot rename an open file.
        _file.Dispose();
        _files.Rename(PartPath, FinalPath);
        return _region with
        {
            RowCount = _tally.RowCount,
            Bytes = _tally.Bytes,
            FileBytes = _length,
            Checksum = _checksum,
        };
    }

    public void Dispose() => _file.Dispose();

    private void BeginBlock()
    {
        _block.ResetWrittenCount();
        _block.Write(stackalloc byte[BackupFormat.BlockHeaderBytes]);
    }

    private void EndBlock()
    {
        // The buffer is our own: its beginning is filled in now that the rest is known.
        Span<byte> block = MemoryMarshal.AsMemory(_block.WrittenMemory).Span;
        Span<byte> body = block[BackupFormat.BlockHeaderBytes..];
        BinaryPrimitives.WriteUInt32LittleEndian(block, (uint)body.Length);
        _checksum = ChecksumOf(_checksum, block[..sizeof(uint)], body);
        BinaryPrimitives.WriteUInt32LittleEndian(block[sizeof(uint)..], _checksum);
        _file.WriteAt(_length, block, SyncSites.BackupWrite);
        _length += block.Length;
        if (_length - _synced >= SyncBytes)
        {
            _file.SyncData(SyncSites.BackupSync);
            _synced = _length;
        }

        BeginBlock();
    }
}
