using Kv.Base;

namespace Kv.Ctl;

/// <summary>
/// Standard input whose reads end when they or the command are canceled. The operating system's read cannot be
/// canceled, so it is abandoned, and the stream is then of no further use.
/// </summary>
internal sealed class InterruptibleInput(Stream input, CancellationToken interrupt) : ReadOnlyStream
{
    /// <summary>An abandoned read must not write into its caller's buffer.</summary>
    private readonly byte[] _buffer = new byte[64 * 1024];

    public override int Read(Span<byte> buffer)
    {
        Task<int> reading = FillAsync(buffer.Length).WaitAsync(interrupt);
#pragma warning disable VSTHRD002 // The caller has asked for a blocking read, and kvctl has no synchronization context.
        int count = reading.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
        _buffer.AsSpan(0, count).CopyTo(buffer);
        return count;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = await FillAsync(buffer.Length).WaitAsync(interrupt).WaitAsync(cancellationToken);
        _buffer.AsMemory(0, count).CopyTo(buffer);
        return count;
    }

    private Task<int> FillAsync(int count) => input.ReadAsync(_buffer, 0, Math.Min(count, _buffer.Length), interrupt);
}
