using System.Buffers;
using Kv.Base;
using Kv.Client;

namespace Kv.Recovery.Backup;

/// <summary>All rows of a region at a restore point. A differential's file holds only the changed ones.</summary>
/// <param name="RowCount">The keys.</param>
/// <param name="Bytes">The bytes of their keys and values.</param>
/// <param name="Digest">The CRC-32C of the encoded rows, with 0 for each revision.</param>
internal sealed record RowSummary(long RowCount, long Bytes, uint Digest);

/// <summary>Computes a <see cref="RowSummary"/> from rows in key order.</summary>
internal sealed class RowDigest
{
    private readonly ArrayBufferWriter<byte> _encoded = new();
    private long _rowCount;
    private long _bytes;
    private uint _digest;

    public RowSummary Summary => new(_rowCount, _bytes, _digest);

    public void Add(KvViewRow row)
    {
        // A key that was written again with the same content is not in the differential, and keeps its old revision.
        _encoded.ResetWrittenCount();
        RowCodec.Write(_encoded, row with { Revision = 0 });
        _digest = Crc32C.Extend(_digest, _encoded.WrittenSpan);
        _rowCount++;
        _bytes += RowCodec.BytesOf(row);
    }
}
