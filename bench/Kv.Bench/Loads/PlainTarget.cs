namespace Kv.Bench.Loads;

/// <summary>Puts and gets of a caller without the client library, which only loads the keys.</summary>
internal abstract class PlainTarget(ITarget native) : ITarget
{
    public string Name => native.Name;

    public abstract Task PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken);

    public abstract Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key, CancellationToken cancellationToken);

    public Task LoadAsync(IEnumerable<(byte[] Key, byte[] Value)> rows, CancellationToken cancellationToken) =>
        native.LoadAsync(rows, cancellationToken);

    public virtual Task UpdateAsync(byte[] key) => throw new NotSupportedException("--via measures puts and gets");

    public virtual Task PutBothAsync(
        byte[] key, byte[] value, byte[] otherKey, byte[] otherValue, CancellationToken cancellationToken) =>
        throw new NotSupportedException("--via measures puts and gets");

    public virtual Task<int> ScanAsync(
        byte[] start, byte[] end, int count, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> row,
        CancellationToken cancellationToken) => throw new NotSupportedException("--via measures puts and gets");

    public virtual ValueTask DisposeAsync() => native.DisposeAsync();
}
