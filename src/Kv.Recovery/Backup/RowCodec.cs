using System.Buffers;
using Kv.Base;
using Kv.Client;

namespace Kv.Recovery.Backup;

/// <summary>A row of a view as the bytes that a backup has of it.</summary>
internal static class RowCodec
{
    private const byte HasValue = 1;
    private const byte HasEnd = 2;
    private const byte HasLease = 4;
    private const byte HasSequence = 8;
    private const byte Known = HasValue | HasEnd | HasLease | HasSequence;

    /// <summary>In a differential: the base has the key, and the cluster has neither a value nor a sequence.</summary>
    private const byte IsRemoved = 16;

    /// <summary>Bytes of key and value.</summary>
    public static int BytesOf(KvViewRow row) => row.Key.Length + (row.Value?.Length ?? 0);

    public static void Write(IBufferWriter<byte> output, KvViewRow row)
    {
        var writer = new SpanWriter(output);
        int flags = (row.Value is null ? 0 : HasValue) | (row.Expires is null ? 0 : HasEnd)
            | (row.Lease is null ? 0 : HasLease) | (row.Sequence is null ? 0 : HasSequence);
        writer.WriteByte(flags == 0 ? IsRemoved : (byte)flags);
        writer.WriteBytes(row.Key.Span);
        if (row.Value is { } value)
        {
            writer.WriteVarUInt64(row.Revision);
            writer.WriteBytes(value.Span);
        }

        if (row.Expires is { } end)
        {
            writer.WriteVarUInt64((ulong)((end - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond));
        }

        if (row.Lease is { } lease)
        {
            writer.WriteVarUInt64((ulong)lease.TotalMilliseconds);
        }

        if (row.Sequence is { } next)
        {
            writer.WriteVarUInt64((ulong)next);
        }
    }

    /// <summary>Reads the row at <paramref name="offset"/> of a block and moves behind it.</summary>
    /// <exception cref="MalformedDataException">There is no such row.</exception>
    public static KvViewRow Read(ReadOnlyMemory<byte> block, ref int offset)
    {
        var reader = new SpanReader(block.Span[offset..]);
        byte flags = reader.ReadByte();
        if ((flags & ~Known) != 0 && flags != IsRemoved)
        {
            throw new MalformedDataException($"a row has flags {flags}, which this version does not know");
        }

        ReadOnlyMemory<byte> key = ReadBytes(block, ref reader);
        ulong revision = (flags & HasValue) == 0 ? 0 : reader.ReadVarUInt64();

        // Spelled out: a bare null would become an empty value.
        ReadOnlyMemory<byte>? value =
            (flags & HasValue) == 0 ? default(ReadOnlyMemory<byte>?) : ReadBytes(block, ref reader);
        var row = new KvViewRow
        {
            Key = key,
            Value = value,
            Revision = revision,
            Expires = (flags & HasEnd) == 0 ? null
                : DateTimeOffset.UnixEpoch.AddMicroseconds(ReadNumber(ref reader, EndMax)),
            Lease = (flags & HasLease) == 0 ? null : TimeSpan.FromMilliseconds(ReadNumber(ref reader, uint.MaxValue)),
            Sequence = (flags & HasSequence) == 0 ? null : ReadNumber(ref reader, long.MaxValue),
        };
        offset = block.Length - reader.Remaining;
        return row;
    }

    /// <summary>The end of the year 9999, in microseconds since 1970.</summary>
    private static long EndMax => (DateTimeOffset.MaxValue - DateTimeOffset.UnixEpoch).Ticks
        / TimeSpan.TicksPerMicrosecond;

    private static ReadOnlyMemory<byte> ReadBytes(ReadOnlyMemory<byte> block, ref SpanReader reader)
    {
        int length = reader.ReadBytes().Length;
        return block.Slice(block.Length - reader.Remaining - length, length);
    }

    private static long ReadNumber(ref SpanReader reader, long max)
    {
        ulong number = reader.ReadVarUInt64();
        return number <= (ulong)max
            ? (long)number
            : throw new MalformedDataException($"a row has the number {number}, above {max}");
    }
}
