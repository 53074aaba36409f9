// Owns the reading of a batch's keys. Records have RocksDB's format, so that its batches need no copy: a kind, the
// family as a varint, and one or two byte strings with varint lengths.
using Kv.Base;

namespace Kv.Engine.Shortcuts;

internal ref struct BatchReader(ReadOnlySpan<byte> records, uint familyId)
{
    internal const byte Deletion = 0x04;
    internal const byte Value = 0x05;
    internal const byte RangeDeletion = 0x0E;

    private SpanReader _reader = new(records);

    /// <summary>Reads up to the family's next put. False = there is none.</summary>
    public bool TryReadPut(out ReadOnlySpan<byte> key)
    {
        while (TryRead(out byte kind, out key))
        {
            if (kind == Value)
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
            Invariant.Require(kind is Deletion or Value or RangeDeletion);
            ulong family = _reader.ReadVarUInt64();
            key = _reader.ReadBytes();
            if (kind != Deletion)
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
