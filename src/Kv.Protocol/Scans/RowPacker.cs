using Google.Protobuf;
using Kv.Base;

namespace Kv.Protocol.Scans;

/// <summary>Writes the packed rows of one page after another, through one buffer. For one thread.</summary>
public sealed class RowPacker
{
    /// <summary>Below the size of the large object heap, so that the cheapest collection frees a page.</summary>
    private const int ChunkBytes = 64 * 1024;

    private const int HeadBytesMax = 4 * SpanWriter.VarUInt64BytesMax;

    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(ChunkBytes);
    private List<ByteString> _chunks = [];
    private int _length;
    private int _count;

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong revision, ulong ttlMs)
    {
        int bytesMax = HeadBytesMax + key.Length + value.Length;
        if (_length + bytesMax > ChunkBytes)
        {
            EndChunk();
        }

        if (bytesMax <= ChunkBytes)
        {
            _length += Write(_buffer.AsSpan(_length), key, value, revision, ttlMs);
        }
        else
        {
            byte[] own = GC.AllocateUninitializedArray<byte>(bytesMax);
            _chunks.Add(UnsafeByteOperations.UnsafeWrap(own.AsMemory(0, Write(own, key, value, revision, ttlMs))));
        }

        _count++;
    }

    /// <summary>Returns the rows that were added, and begins the next page.</summary>
    public ScanRows Take()
    {
        EndChunk();
        var rows = new ScanRows(_chunks, _count);
        (_chunks, _count) = ([], 0);
        return rows;
    }

    /// <summary>Drops the rows that were added.</summary>
    public void Clear()
    {
        _chunks.Clear();
        (_length, _count) = (0, 0);
    }

    private static int Write(
        Span<byte> target, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong revision, ulong ttlMs)
    {
        int length = SpanWriter.WriteVarUInt64(target, (ulong)key.Length);
        length += SpanWriter.WriteVarUInt64(target[length..], (ulong)value.Length);
        length += SpanWriter.WriteVarUInt64(target[length..], revision);
        length += SpanWriter.WriteVarUInt64(target[length..], ttlMs);
        key.CopyTo(target[length..]);
        value.CopyTo(target[(length + key.Length)..]);
        return length + key.Length + value.Length;
    }

    private void EndChunk()
    {
        if (_length > 0)
        {
            byte[] chunk = GC.AllocateUninitializedArray<byte>(_length);
            _buffer.AsSpan(0, _length).CopyTo(chunk);
            _chunks.Add(UnsafeByteOperations.UnsafeWrap(chunk));
            _length = 0;
        }
    }
}
