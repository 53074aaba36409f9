// Owns the reading of a native batch's keys. BatchMove describes the format.
using Kv.Base;

namespace Kv.Engine.RocksDb;

/// <summary>A native batch whose records name the families of this generation of the database.</summary>
internal readonly unsafe record struct BatchBytes(nint Batch, DatabaseHandle Database)
{
    /// <summary>Also while another thread writes the batch, which changes only its header.</summary>
    public BatchReader Read(ColumnFamily family)
    {
        nuint length;
        byte* data = Native.BatchData(Batch, &length);
        var bytes = new ReadOnlySpan<byte>(data, checked((int)length));
        return new BatchReader(bytes[BatchMove.HeaderBytes..], Native.FamilyId(Database.Family(family)));
    }
}

internal ref struct BatchReader(ReadOnlySpan<byte> records, uint familyId)
{
    private SpanReader _reader = new(records);

    /// <summary>Reads up to the family's next put. False = there is none.</summary>
    public bool TryReadPut(out ReadOnlySpan<byte> key)
    {
        while (TryRead(out byte kind, out key))
        {
            if (kind == BatchMove.Value)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Reads up to the family's next record. False = there is none.</summary>
    public bool TryRead(out byte kind, out ReadOnlySpan<byte> key)
    {
        while (!_reader.AtEnd)
        {
            kind = _reader.ReadByte();
            Invariant.Require(kind is BatchMove.Deletion or BatchMove.Value or BatchMove.RangeDeletion);
            ulong family = _reader.ReadVarUInt64();
            key = _reader.ReadBytes();
            if (kind != BatchMove.Deletion)
            {
                _reader.ReadBytes();
            }

            if (family == familyId)
            {
                return true;
            }
        }

        kind = default;
        key = default;
        return false;
    }
}
