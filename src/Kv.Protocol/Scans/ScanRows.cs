using System.Collections;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Protocol.Scans;

/// <summary>The rows of a page in their packed form, which needs no object for each row. Immutable.</summary>
/// <param name="chunks">As <see cref="ScanResponse.PackedRows"/>.</param>
/// <param name="count">Of their rows.</param>
public sealed class ScanRows(IReadOnlyList<ByteString> chunks, int count) : IEnumerable<ScanRow>
{
    public static readonly ScanRows Empty = new([], 0);

    public IReadOnlyList<ByteString> Chunks => chunks;

    public int Count => count;

    /// <summary>Slightly more than the bytes of the keys and values.</summary>
    public int ByteCount => chunks.Sum(static chunk => chunk.Length);

    /// <summary>The rows of a response, whether or not its store has packed them.</summary>
    public static ScanRows Of(ScanResponse page) =>
        page.PackedRows.Count > 0 ? new ScanRows(page.PackedRows, (int)page.Count) : Pack(page.Rows);

    public static ScanRows Pack(IReadOnlyList<KeyValue> rows)
    {
        if (rows.Count == 0)
        {
            return Empty;
        }

        var packer = new RowPacker();
        foreach (KeyValue row in rows)
        {
            packer.Add(row.Key.Span, row.Value.Span, row.Revision, row.TtlMs);
        }

        return packer.Take();
    }

    public ScanRows Concat(ScanRows more) => count == 0 ? more : new([.. chunks, .. more.Chunks], count + more.Count);

    /// <summary>Leaves out the rows after the first so many.</summary>
    public ScanRows Truncate(long countMax) => count <= countMax ? this : new(chunks, (int)countMax);

    public Enumerator GetEnumerator() => new(chunks, count);

    IEnumerator<ScanRow> IEnumerable<ScanRow>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>A move throws <see cref="MalformedDataException"/> where the bytes are not the rows.</summary>
    public struct Enumerator(IReadOnlyList<ByteString> chunks, int count) : IEnumerator<ScanRow>
    {
        private ReadOnlyMemory<byte> _rest;
        private int _nextChunk;
        private int _left = count;

        public ScanRow Current { get; private set; }

        readonly object IEnumerator.Current => Current;

        public bool MoveNext()
        {
            if (_left == 0)
            {
                return false;
            }

            if (_rest.IsEmpty && _nextChunk < chunks.Count)
            {
                _rest = chunks[_nextChunk++].Memory;
            }

            var reader = new SpanReader(_rest.Span);
            int keyBytes = reader.ReadVarInt32(reader.Remaining);
            int valueBytes = reader.ReadVarInt32(reader.Remaining);
            (ulong revision, ulong ttlMs) = (reader.ReadVarUInt64(), reader.ReadVarUInt64());
            int keyAt = _rest.Length - reader.Remaining;
            reader.Take(keyBytes + valueBytes);
            Current = new(_rest.Slice(keyAt, keyBytes), _rest.Slice(keyAt + keyBytes, valueBytes), revision, ttlMs);
            _rest = _rest[^reader.Remaining..];
            _left--;
            return true;
        }

        public readonly void Reset() => throw new NotSupportedException();

        public readonly void Dispose()
        {
        }
    }
}
