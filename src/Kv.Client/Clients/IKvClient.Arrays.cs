// Overloads for arrays; see ArrayBytes. A mock cannot override them, so the compiler chooses only those of
// DeleteRangeAsync, where null arrays could delete all keys. The others serve programs compiled against 0.5.0.
using System.ComponentModel;
using System.Runtime.CompilerServices;
using Kv.Client.Core;

namespace Kv.Client;

public partial interface IKvClient
{
    /// <inheritdoc cref="PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    sealed ValueTask<WriteReceipt> PutAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutAsync(key, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, PutOptions, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    sealed ValueTask<WriteReceipt> PutAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, PutOptions options, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutAsync(key, ArrayBytes.Of(value), options, cancellationToken);

    /// <inheritdoc cref="PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    sealed ValueTask<ConditionalReceipt> PutIfAbsentAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutIfAbsentAsync(key, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, PutOptions, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    sealed ValueTask<ConditionalReceipt> PutIfAbsentAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, PutOptions options, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        PutIfAbsentAsync(key, ArrayBytes.Of(value), options, cancellationToken);

    /// <inheritdoc
    ///     cref="CompareAndPutAsync(ReadOnlyMemory{byte}, KvExpectation, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    sealed ValueTask<ConditionalReceipt> CompareAndPutAsync<TByte>(
        ReadOnlyMemory<byte> key, KvExpectation expected, TByte[]? value,
        CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        CompareAndPutAsync(key, expected, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="GetAndPutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    sealed ValueTask<ValueWithRevision?> GetAndPutAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? value, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        GetAndPutAsync(key, ArrayBytes.Of(value), cancellationToken);

    /// <inheritdoc cref="AppendAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    sealed ValueTask<long> AppendAsync<TByte>(
        ReadOnlyMemory<byte> key, TByte[]? more, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        AppendAsync(key, ArrayBytes.Of(more), cancellationToken);

    /// <inheritdoc cref="DeleteRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    sealed ValueTask<DeleteRangeResult> DeleteRangeAsync<TStart, TEnd>(
        TStart[]? start, TEnd[]? end, CancellationToken cancellationToken = default)
        where TStart : unmanaged, IEquatable<byte>
        where TEnd : unmanaged, IEquatable<byte> =>
        NullBound.DeleteRangeAsync(this, ArrayBytes.OfBound(start), ArrayBytes.OfBound(end), cancellationToken);

    /// <inheritdoc cref="DeleteRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    sealed ValueTask<DeleteRangeResult> DeleteRangeAsync<TByte>(
        TByte[]? start, ReadOnlyMemory<byte> end, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        NullBound.DeleteRangeAsync(this, ArrayBytes.OfBound(start), end, cancellationToken);

    /// <inheritdoc cref="DeleteRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    sealed ValueTask<DeleteRangeResult> DeleteRangeAsync<TByte>(
        ReadOnlyMemory<byte> start, TByte[]? end, CancellationToken cancellationToken = default)
        where TByte : unmanaged, IEquatable<byte> =>
        NullBound.DeleteRangeAsync(this, start, ArrayBytes.OfBound(end), cancellationToken);
}
