using System.Buffers.Text;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// Changes that depend on what a key holds: read, computed and put back on the condition that nobody else has written
/// meanwhile, and begun anew when somebody has. Each change happens at most once; an undetermined outcome is as for a
/// put. Like a put, an update removes the key's TTL unless its <see cref="PutOptions"/> set or keep one.
/// </summary>
public static class KvUpdateExtensions
{
    // With a race lost, another caller's change was made: so many in a row mean that one key is asked too much of.
    private const int RacesMax = 1000;

    /// <summary>
    /// Adds <paramref name="by"/>, which may be negative, to the whole number that the key holds as decimal text, and
    /// returns the sum; an absent key counts as 0. Throws <see cref="KvInvalidRequestException"/> when the key holds
    /// anything else or the sum does not fit. It costs two round trips, and more when many change the same key:
    /// <see cref="IKvClient.AddAsync"/> costs one. For
    /// numbers that are only handed out, <see cref="IKvClient.NextSequenceAsync(string, long, CancellationToken)"/>
    /// costs one.
    /// </summary>
    public static ValueTask<long> IncrementAsync(
        this IKvClient client, string key, long by = 1, CancellationToken cancellationToken = default) =>
        client.IncrementAsync(TextBytes.Of(key, nameof(key)), by, cancellationToken);

    /// <inheritdoc cref="IncrementAsync(IKvClient, string, long, CancellationToken)"/>
    public static ValueTask<long> IncrementAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, long by = 1, CancellationToken cancellationToken = default) =>
        client.IncrementAsync(key, by, PutOptions.Default, cancellationToken);

    /// <summary>Adds 1 to the decimal number that a key holds, and returns the sum.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> IncrementAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.IncrementAsync(key, 1, PutOptions.Default, cancellationToken);

    /// <summary>
    /// Adds to the decimal number that a key holds, and returns the sum. The options set or keep the TTL.
    /// </summary>
    [OverloadResolutionPriority(-1)]
    public static async ValueTask<long> IncrementAsync(
        this IKvClient client, KvBytes key, long by, PutOptions options, CancellationToken cancellationToken = default)
    {
        byte[] own = key.NotNull().ToArray();
        byte[]? sum =
            await client.UpdateAsync(own, held => Add(own, held, by), options, cancellationToken).ConfigureAwait(false);
        return Parse(own, sum);
    }

    /// <summary>
    /// Sets a key to what <paramref name="change"/> makes of its value, and returns that. Null stands for a key that
    /// does not exist, both ways: the key is deleted when <paramref name="change"/> returns null. It is called again,
    /// with the newer value, each time that somebody else has written meanwhile, so it must do nothing but compute.
    /// </summary>
    public static ValueTask<byte[]?> UpdateAsync(
        this IKvClient client,
        string key,
        Func<byte[]?, byte[]?> change,
        CancellationToken cancellationToken = default) =>
        client.UpdateAsync(TextBytes.Of(key, nameof(key)), change, cancellationToken);

    /// <inheritdoc cref="UpdateAsync(IKvClient, string, Func{byte[], byte[]}, CancellationToken)"/>
    public static ValueTask<byte[]?> UpdateAsync(
        this IKvClient client,
        ReadOnlyMemory<byte> key,
        Func<byte[]?, byte[]?> change,
        CancellationToken cancellationToken = default) =>
        client.UpdateAsync(key, change, PutOptions.Default, cancellationToken);

    /// <summary>
    /// Sets a key to the result of <paramref name="change"/>, which may run several times, and returns that result.
    /// Null stands for an absent key. <paramref name="options"/> set or keep the TTL.
    /// </summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<byte[]?> UpdateAsync(
        this IKvClient client,
        KvBytes key,
        Func<byte[]?, byte[]?> change,
        PutOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return ChangeAsync(client, key.NotNull(), held => change(held?.Value), options, cancellationToken);
    }

    internal static async ValueTask<byte[]?> ChangeAsync(
        IKvClient client,
        ReadOnlyMemory<byte> key,
        Func<ValueWithRevision?, byte[]?> change,
        PutOptions options,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        byte[] own = key.ToArray();
        ValueWithRevision? held =
            await client.GetWithRevisionAsync(own, options: null, cancellationToken).ConfigureAwait(false);
        for (int race = 0; race < RacesMax; race++)
        {
            byte[]? changed = change(held);
            if (changed is null && held is null)
            {
                return null;
            }

            KvExpectation expected = held is { } old ? KvExpectation.Revision(old.Revision) : KvExpectation.Absent;
            ConditionalReceipt receipt = changed is null
                ? await client.CompareAndDeleteAsync(own, expected, cancellationToken).ConfigureAwait(false)
                : await client.CompareAndPutAsync(own, expected, changed, options, cancellationToken)
                    .ConfigureAwait(false);
            if (receipt.Applied)
            {
                return changed;
            }

            held = receipt.CurrentDropped
                ? await client.GetWithRevisionAsync(own, options: null, cancellationToken).ConfigureAwait(false)
                : receipt.Current;
        }

        throw new KvException(
            $"key {KeyText.Of(own)} was changed by others each of the {RacesMax} times that it was to be updated; "
            + "nothing was written");
    }

    private static byte[] Add(byte[] key, byte[]? held, long by)
    {
        long number = Parse(key, held);
        long sum = unchecked(number + by);
        return (by >= 0) == (sum >= number)
            ? Encoding.ASCII.GetBytes(sum.ToString(CultureInfo.InvariantCulture))
            : throw new KvInvalidRequestException(
                nameof(by),
                $"by: {number} and {by} make more than a number of 64 bits holds, for key {KeyText.Of(key)}");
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
                nameof(key), $"key: {KeyText.Of(key)} holds {KeyText.Of(held)}, which is no whole number of 64 bits");
    }
}
