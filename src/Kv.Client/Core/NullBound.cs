namespace Kv.Client.Core;

/// <summary>
/// A null bound opens its end of a range, but a delete of all keys has to be asked for without nulls. Bounds reach a
/// delete as memory, so a null bound is one particular empty memory, which no other empty memory equals.
/// </summary>
internal static class NullBound
{
    public static ReadOnlyMemory<byte> Memory { get; } = new(new byte[1], start: 0, length: 0);

    /// <exception cref="ArgumentNullException">The range has all keys, and one of its bounds is null.</exception>
    public static void CheckDelete(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end)
    {
        if (start.IsEmpty && end.IsEmpty && (start.Equals(Memory) || end.Equals(Memory)))
        {
            throw new ArgumentNullException(
                start.Equals(Memory) ? nameof(start) : nameof(end),
                "a null bound would widen the delete to all keys; to delete all keys, use KvRange.All");
        }
    }

    /// <summary>Checks the bounds before any implementation of the client gets them.</summary>
    public static ValueTask<DeleteRangeResult> DeleteRangeAsync(
        IKvClient client, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, CancellationToken cancellationToken)
    {
        CheckDelete(start, end);
        return client.DeleteRangeAsync(start, end, cancellationToken);
    }
}
