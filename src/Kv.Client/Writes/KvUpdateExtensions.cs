using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// Provides read-modify-write operations, which use compare-and-swap and queue for a contended key. Each change is
/// applied at most once. An update keeps the key's TTL, unless its <see cref="PutOptions"/> set or remove it.
/// </summary>
public static class KvUpdateExtensions
{
    /// <inheritdoc cref="IncrementAsync(IKvClient, KvBytes, long, PutOptions, CancellationToken)"/>
    public static ValueTask<long> IncrementAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken = default) =>
        client.IncrementAsync(key, 1, PutOptions.Default, cancellationToken);

    /// <inheritdoc cref="IncrementAsync(IKvClient, KvBytes, long, PutOptions, CancellationToken)"/>
    public static ValueTask<long> IncrementAsync(this IKvClient client, KvBytes key, long by) =>
        client.IncrementAsync(key, by, PutOptions.Default);

    /// <inheritdoc cref="IncrementAsync(IKvClient, KvBytes, long, PutOptions, CancellationToken)"/>
    public static ValueTask<long> IncrementAsync(
        this IKvClient client, KvBytes key, long by, CancellationToken cancellationToken) =>
        client.IncrementAsync(key, by, PutOptions.Default, cancellationToken);

    /// <summary>
    /// Adds to a key's decimal value using compare-and-swap; a missing key counts as 0. It takes two round trips or
    /// more, while <see cref="IKvClient.AddAsync"/> takes one.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="by">The amount to add, which may be negative.</param>
    /// <param name="options">Sets or removes the TTL, which is otherwise kept.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The sum.</returns>
    /// <exception cref="KvInvalidRequestException">
    /// The value is not a decimal integer, or the sum would overflow 64 bits.
    /// </exception>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public static async ValueTask<long> IncrementAsync(
        this IKvClient client, KvBytes key, long by, PutOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        byte[] own = key.NotNull().ToArray();
        byte[]? sum = await ChangeAsync(
            client, own, held => Add(own, held?.Value, by), options.ForUpdate(), cancellationToken)
            .ConfigureAwait(false);
        return Parse(own, sum);
    }

    /// <inheritdoc cref="UpdateAsync(IKvClient, KvBytes, Func{byte[], byte[]}, PutOptions, CancellationToken)"/>
    public static ValueTask<byte[]?> UpdateAsync(
        this IKvClient client, KvBytes key, Func<byte[]?, byte[]?> change,
        CancellationToken cancellationToken = default) =>
        client.UpdateAsync(key, change, PutOptions.Default, cancellationToken);

    /// <summary>
    /// Replaces a value with the result of a function, using compare-and-swap. The function runs again after a
    /// conflict, so it must have no side effects.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">
    /// Computes the new value from the current one. It receives null for a missing key, and returns null to delete the
    /// key.
    /// </param>
    /// <param name="options">Sets or removes the TTL, which is otherwise kept.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public static ValueTask<byte[]?> UpdateAsync(
        this IKvClient client,
        KvBytes key,
        Func<byte[]?, byte[]?> change,
        PutOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        ArgumentNullException.ThrowIfNull(options);
        var caller = new CallerContext(client);
        return SwapAsync(
            client, key.NotNull(), held => caller.CallAsync(() => change(held?.Value), cancellationToken),
            options.ForUpdate(), cancellationToken);
    }

    /// <summary>For the library's own functions, which may run on any thread.</summary>
    internal static ValueTask<byte[]?> ChangeAsync(
        IKvClient client, ReadOnlyMemory<byte> key, Func<ValueWithRevision?, byte[]?> change, PutOptions options,
        CancellationToken cancellationToken) =>
        SwapAsync(client, key, held => ValueTask.FromResult(change(held)), options, cancellationToken);

    private static async ValueTask<byte[]?> SwapAsync(
        IKvClient client,
        ReadOnlyMemory<byte> key,
        Func<ValueWithRevision?, ValueTask<byte[]?>> change,
        PutOptions options,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        var runs = new UpdateRuns(client, key.ToArray(), options, cancellationToken);
        return await runs.RunAsync(change).ConfigureAwait(false);
    }

    private static byte[] Add(byte[] key, byte[]? held, long by)
    {
        long number = Parse(key, held);
        long sum = unchecked(number + by);
        return (by >= 0) == (sum >= number)
            ? Encoding.ASCII.GetBytes(sum.ToString(CultureInfo.InvariantCulture))
            : throw new KvInvalidRequestException(
                nameof(by),
                $"by: adding {by} to {number} would overflow 64 bits, for key {KeyText.Of(key)}");
    }

    private static long Parse(byte[] key, byte[]? held)
    {
        if (held is null)
        {
            return 0;
        }

        return Utf8Parser.TryParse(held, out long number, out int length) && length == held.Length
            ? number
            : throw new KvInvalidRequestException(
                nameof(key), $"key: {KeyText.Of(key)} holds {KeyText.Of(held)}, which is not a 64-bit decimal integer");
    }
}
