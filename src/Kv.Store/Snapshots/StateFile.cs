// Owns the format of a snapshot's state file: what of a region lies in meta and is the same on every peer.
//
//   header   "KVSS", version (u32), region (u64), applied state (bytes), merge state (bytes, none = no merge)
//   row      1, log index (varint), outcome row (bytes); indexes rise
//   trailer  0, rows (varint), CRC-32C of all before it (u32)
//
// Read as a whole and checked before anything of it is used: it becomes one batch anyway.
using System.Buffers;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Store.Meta;

namespace Kv.Store.Snapshots;

internal sealed class StateFileWriter : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    private readonly IFile _file;
    private readonly ArrayBufferWriter<byte> _chunk = new(ChunkBytes);
    private long _offset;
    private uint _crc;
    private ulong _rows;

    public StateFileWriter(IFile file, RegionId region, AppliedState applied, MergeState? merge)
    {
        _file = file;
        Span<byte> state = stackalloc byte[AppliedState.BytesMax];
        state = state[..applied.Write(state)];
        var writer = new SpanWriter(_chunk);
        writer.WriteRaw(StateFile.Magic);
        writer.WriteUInt32(StateFile.Version);
        writer.WriteUInt64(region.Value);
        writer.WriteBytes(state);
        writer.WriteBytes(merge?.Encode() ?? []);
    }

    public void AddRow(LogIndex index, ReadOnlySpan<byte> row)
    {
        var writer = new SpanWriter(_chunk);
        writer.WriteByte(StateFile.RowKind);
        writer.WriteVarUInt64(index.Value);
        writer.WriteBytes(row);
        _rows++;
        if (_chunk.WrittenCount >= ChunkBytes)
        {
            WriteChunk();
        }
    }

    public void Finish()
    {
        var writer = new SpanWriter(_chunk);
        writer.WriteByte(StateFile.TrailerKind);
        writer.WriteVarUInt64(_rows);
        writer.WriteUInt32(Crc32C.Extend(_crc, _chunk.WrittenSpan));
        WriteChunk();
    }

    public void Dispose() => _file.Dispose();

    private void WriteChunk()
    {
        _file.WriteAt(_offset, _chunk.WrittenSpan, SyncSites.SnapshotWrite);
        _crc = Crc32C.Extend(_crc, _chunk.WrittenSpan);
        _offset += _chunk.WrittenCount;
        _chunk.ResetWrittenCount();
    }
}

internal static class StateFile
{
    public const uint Version = 2;
    public const byte TrailerKind = 0;
    public const byte RowKind = 1;

    /// <summary>Far above what the bound on outcomes lets a region keep; it is read into memory.</summary>
    public const long BytesMax = 1L << 30;

    public static ReadOnlySpan<byte> Magic => "KVSS"u8;

    /// <summary>
    /// Adds the region's outcome rows to the batch, if there is one, and returns its applied state and its part in a
    /// merge. Throws <see cref="MalformedDataException"/> when the file is not whole, or not of this snapshot.
    /// </summary>
    public static (AppliedState Applied, MergeState? Merge) Read(
        IFile file, SnapshotContent content, IEngineBatch? batch)
    {
        if (file.Length is < sizeof(uint) or > BytesMax)
        {
            throw new MalformedDataException($"{file.Length} bytes are no state of a region");
        }

        byte[] bytes = new byte[file.Length];
        if (file.ReadAt(0, bytes) != bytes.Length)
        {
            throw new MalformedDataException("the state of the region ended while it was read");
        }

        ReadOnlySpan<byte> body = bytes.AsSpan(..^sizeof(uint));
        if (Crc32C.Compute(body) != new SpanReader(bytes.AsSpan(^sizeof(uint)..)).ReadUInt32())
        {
            throw new MalformedDataException("the state of the region does not match its checksum");
        }

        var reader = new SpanReader(body);
        if (!reader.Take(Magic.Length).SequenceEqual(Magic) || reader.ReadUInt32() != Version)
        {
            throw new MalformedDataException("the state of the region is of another format or version");
        }

        ulong region = reader.ReadUInt64();
        AppliedState applied = AppliedState.Read(reader.ReadBytes());
        MergeState? merge = MergeState.Decode(reader.ReadBytes());
        if (region != content.Descriptor.Id.Value || applied.Index != content.Index || applied.Term != content.Term)
        {
            throw new MalformedDataException(
                $"the state is of region {region} at {applied.Index}, not {content.Descriptor.Id} at {content.Index}");
        }

        ReadRows(ref reader, content.Descriptor.Id, batch);
        return (applied, merge);
    }

    private static void ReadRows(ref SpanReader reader, RegionId region, IEngineBatch? batch)
    {
        Span<byte> key = stackalloc byte[17];
        ulong count = 0;
        ulong last = 0;
        while (reader.ReadByte() is var kind && kind != TrailerKind)
        {
            ulong index = reader.ReadVarUInt64();
            if (kind != RowKind || index <= last)
            {
                throw new MalformedDataException($"the state has row {index} of kind {kind} after row {last}");
            }

            MetaKeys.WriteOutcomes(key, region, new LogIndex(index));
            ReadOnlySpan<byte> row = reader.ReadBytes();
            batch?.Put(ColumnFamily.Meta, key, row);
            last = index;
            count++;
        }

        if (reader.ReadVarUInt64() != count)
        {
            throw new MalformedDataException("the state of the region has another count of rows than it says");
        }

        reader.ExpectEnd();
    }
}
