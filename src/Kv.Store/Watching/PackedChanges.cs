using System.Buffers;
using System.Runtime.InteropServices;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Store.Watching;

/// <summary>
/// Changes in one array. Most are read once or never, as on a follower, and the garbage collector would trace and move
/// five objects for each.
/// </summary>
/// <param name="packed">For each change its header, its key, and its value unless that is large.</param>
/// <param name="largeValues">In the order of their changes.</param>
/// <param name="count">Of the changes.</param>
/// <param name="dataBytes">Of their keys and values.</param>
internal sealed class PackedChanges(byte[] packed, ByteString[] largeValues, int count, long dataBytes)
{
    /// <summary>A larger value would cost more to copy than its objects cost to collect.</summary>
    private const int PackedValueBytesMax = 2_048;

    private static readonly int HeaderBytes = System.Runtime.CompilerServices.Unsafe.SizeOf<Header>();

    public static PackedChanges None { get; } = new([], [], count: 0, dataBytes: 0);

    public int Count => count;

    public long DataBytes => dataBytes;

    public Change[] Unpack(bool keysOnly)
    {
        var changes = new Change[count];
        ReadOnlySpan<byte> rest = packed;
        int largeCount = 0;
        for (int i = 0; i < count; i++)
        {
            Header header = MemoryMarshal.Read<Header>(rest);
            ReadOnlySpan<byte> key = rest.Slice(HeaderBytes, header.KeyBytes);
            ReadOnlySpan<byte> value = rest.Slice(HeaderBytes + header.KeyBytes, header.PackedValueBytes);
            rest = rest[header.PackedBytes..];
            changes[i] = new Change { Kind = header.Kind, Key = ByteString.CopyFrom(key), Revision = header.Revision };
            ByteString? large = header.IsLarge ? largeValues[largeCount++] : null;
            if (header.Kind == ChangeKind.RangeDeleted)
            {
                changes[i].EndKey = large ?? ByteString.CopyFrom(value);
            }
            else if (header.Kind == ChangeKind.Put && !keysOnly)
            {
                changes[i].Value = large ?? ByteString.CopyFrom(value);
            }
        }

        return changes;
    }

    /// <summary>Holds a pooled buffer only while it has changes, since each region has a builder.</summary>
    public sealed class Builder
    {
        private const int FirstBufferBytes = 8 << 10;

        private readonly List<ByteString> _largeValues = [];
        private byte[] _buffer = [];
        private int _length;
        private int _count;
        private long _dataBytes;

        /// <summary>The value of a deleted range is its end.</summary>
        public void Add(ChangeKind kind, ulong revision, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            var header = new Header(revision, kind, key.Length, value.Length);
            Span<byte> place = Append(header.PackedBytes);
            MemoryMarshal.Write(place, header);
            key.CopyTo(place[HeaderBytes..]);
            if (header.IsLarge)
            {
                _largeValues.Add(ByteString.CopyFrom(value));
            }
            else
            {
                value.CopyTo(place[(HeaderBytes + key.Length)..]);
            }

            _count++;
            _dataBytes += key.Length + value.Length;
        }

        public PackedChanges Build()
        {
            byte[] bytes = GC.AllocateUninitializedArray<byte>(_length);
            _buffer.AsSpan(0, _length).CopyTo(bytes);
            return new PackedChanges(bytes, [.. _largeValues], _count, _dataBytes);
        }

        public void Clear()
        {
            Replace([]);
            _largeValues.Clear();
            (_length, _count, _dataBytes) = (0, 0, 0);
        }

        private Span<byte> Append(int bytes)
        {
            if (_length + bytes > _buffer.Length)
            {
                byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(FirstBufferBytes, _length + bytes));
                _buffer.AsSpan(0, _length).CopyTo(larger);
                Replace(larger);
            }

            _length += bytes;
            return _buffer.AsSpan(_length - bytes, bytes);
        }

        private void Replace(byte[] buffer)
        {
            if (_buffer.Length > 0)
            {
                ArrayPool<byte>.Shared.Return(_buffer);
            }

            _buffer = buffer;
        }
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Header(ulong Revision, ChangeKind Kind, int KeyBytes, int ValueBytes)
    {
        public bool IsLarge => ValueBytes > PackedValueBytesMax;

        public int PackedValueBytes => IsLarge ? 0 : ValueBytes;

        public int PackedBytes => HeaderBytes + KeyBytes + PackedValueBytes;
    }
}
