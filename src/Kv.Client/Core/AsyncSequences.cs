// Owns the few operators on async sequences that the client needs. Those of LINQ continue in their caller's context,
// which deadlocks a caller that blocks on the result.
using System.Runtime.CompilerServices;

namespace Kv.Client.Core;

internal static class AsyncSequences
{
    public static async IAsyncEnumerable<TResult> MapAsync<T, TResult>(
        this IAsyncEnumerable<T> items, Func<T, TResult> map,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (T item in items.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            yield return map(item);
        }
    }

    /// <summary>The first result that is not null; null = there is none.</summary>
    public static async ValueTask<TResult?> FindAsync<T, TResult>(
        this IAsyncEnumerable<T> items, Func<T, TResult?> map, CancellationToken cancellationToken)
        where TResult : class
    {
        await foreach (T item in items.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (map(item) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    public static async ValueTask<List<T>> CollectAsync<T>(
        this IAsyncEnumerable<T> items, CancellationToken cancellationToken)
    {
        List<T> all = [];
        await foreach (T item in items.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            all.Add(item);
        }

        return all;
    }
}
