using Kv.Base;

namespace Kv.Ctl.Transfer;

/// <summary>A stream with the bytes that were already read from its start, since a pipe cannot seek back.</summary>
internal sealed class PeekedStream(ReadOnlyMemory<byte> start, Stream rest) : ReadOnlyStream
{
    private ReadOnlyMemory<byte> _start = start;

    public bool IsAtEnd { get; private set; }

    public override int Read(Span<byte> buffer) => throw new NotSupportedException();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = Math.Min(buffer.Length, _start.Length);
        _start[..count].CopyTo(buffer);
        _start = _start[count..];
        count = count > 0 ? count : await rest.ReadAsync(buffer, cancellationToken);
        IsAtEnd = count == 0;
        return count;
    }
}
