// Owns a copy of the newest frames, in a ring. Payloads that were kept as objects would outlive collections, which copy
// them while all threads stand still. The log writer adds; any thread reads, and gets bytes of its own (Bytes law).
// Invariant: positions count all bytes ever added, from 1 on, and the last _ring.Length of them are here.
namespace Kv.Engine.Log;

internal sealed class EntryCache(int bytesMax)
{
    private readonly Lock _lock = new();

    // Grows to its bound before it first wraps.
    private byte[] _ring = [];
    private long _end = 1;

    /// <summary>Returns the position of the frame's first byte.</summary>
    public long Add(ReadOnlySpan<byte> frame)
    {
        lock (_lock)
        {
            _end += frame.Length;
            if (_end > _ring.Length && _ring.Length < bytesMax)
            {
                Array.Resize(ref _ring, (int)Math.Min(bytesMax, 8 * _end));
            }

            ReadOnlySpan<byte> kept = frame[Math.Max(0, frame.Length - _ring.Length)..];
            Span<byte> first = UpToWrap(_end - kept.Length, kept.Length);
            kept[..first.Length].CopyTo(first);
            kept[first.Length..].CopyTo(_ring);
            return _end - frame.Length;
        }
    }

    /// <summary>The payload; null = it has to be read from its file.</summary>
    public byte[]? Find(in EntryPlace place)
    {
        lock (_lock)
        {
            if (place.CachedAt == 0 || place.CachedAt < _end - _ring.Length)
            {
                return null;
            }

            byte[] payload = GC.AllocateUninitializedArray<byte>(place.Length);
            Span<byte> first = UpToWrap(place.CachedAt, payload.Length);
            first.CopyTo(payload);
            _ring.AsSpan(0, payload.Length - first.Length).CopyTo(payload.AsSpan(first.Length));
            return payload;
        }
    }

    private Span<byte> UpToWrap(long position, int length)
    {
        int at = length == 0 ? 0 : (int)(position % _ring.Length);
        return _ring.AsSpan(at, Math.Min(length, _ring.Length - at));
    }
}
