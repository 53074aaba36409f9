using System.Buffers;

namespace Kv.Server.Http.Api;

/// <summary>
/// The body of a response while it is written and sent. A new array for each page would be a large object, which only
/// a full collection frees.
/// </summary>
internal sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    /// <summary>Nothing counts the arrays that it keeps, so they are few: 8 MiB at most.</summary>
    private static readonly ArrayPool<byte> Pool = ArrayPool<byte>.Create(2 << 20, maxArraysPerBucket: 2);

    private byte[] _bytes = [];
    private int _length;

    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, _length);

    public void Advance(int count) => _length += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int wanted = _length + Math.Max(sizeHint, 1);
        if (wanted > _bytes.Length)
        {
            byte[] larger = Pool.Rent(Math.Max(wanted, 2 * _bytes.Length));
            WrittenMemory.CopyTo(larger);
            Pool.Return(_bytes);
            _bytes = larger;
        }

        return _bytes.AsMemory(_length);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Dispose()
    {
        Pool.Return(_bytes);
        (_bytes, _length) = ([], 0);
    }
}
