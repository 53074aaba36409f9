// Overloads that reject a null array as a value, and null arrays that would delete all keys; see ArrayBytes.
using System.ComponentModel;
using Kv.Client.Core;

namespace Kv.Client;

public sealed partial class KvClient
{
    /// <inheritdoc cref="PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<WriteReceipt> PutAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutAsync(key, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, PutOptions, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<WriteReceipt> PutAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, PutOptions options, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutAsync(key, ArrayBytes.Of(value), options, cancellationToken);

    /// <inheritdoc cref="PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<ConditionalReceipt> PutIfAbsentAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutIfAbsentAsync(key, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, PutOptions, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<ConditionalReceipt> PutIfAbsentAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, PutOptions options, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutIfAbsentAsync(key, ArrayBytes.Of(value), options, cancellationToken);

    /// <inheritdoc
    ///     cref="CompareAndPutAsync(ReadOnlyMemory{byte}, KvExpectation, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<ConditionalReceipt> CompareAndPutAsync<TByte>(
        ReadOnlyMemory<byte> key, KvExpectation expected, TByte[]? value,
        CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        CompareAndPutAsync(key, expected, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="GetAndPutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<ValueWithRevision?> GetAndPutAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        GetAndPutAsync(key, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="AppendAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<long> AppendAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? more, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        AppendAsync(key, ArrayBytes.Of(more), cancellationToken);

    /// <inheritdoc cref="DeleteRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<DeleteRangeResult> DeleteRangeAsync<TStart, TEnd>(
        TStart[]? start, TEnd[]? end, CancellationToken cancellationToken = default)
        where TStart : unmanaged, IEquatable<byte>
        where TEnd : unmanaged, IEquatable<byte> =>
        NullBound.DeleteRangeAsync(this, ArrayBytes.OfBound(start), ArrayBytes.OfBound(end), cancellationToken);

    /// <inheritdoc cref="DeleteRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<DeleteRangeResult> DeleteRangeAsync<TByte>(
        TByte[]? start, ReadOnlyMemory<byte> end, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        NullBound.DeleteRangeAsync(this, ArrayBytes.OfBound(start), end, cancellationToken);

    /// <inheritdoc cref="DeleteRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<DeleteRangeResult> DeleteRangeAsync<TByte>(
        ReadOnlyMemory<byte> start, TByte[]? end, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        NullBound.DeleteRangeAsync(this, start, ArrayBytes.OfBound(end), cancellationToken);
}
