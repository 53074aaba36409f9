using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>Runs a watch for as long as its reader enumerates it.</summary>
internal static class WatchReader
{
    public static async IAsyncEnumerable<KvChanges> ReadAsync(
        KvClient client,
        Action<ClientOperation> submit,
        KeyInterval range,
        KvWatchOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await StoreStart.WaitAsync(client, cancellationToken).ConfigureAwait(false);

        // The operation bounds it by bytes.
        var batches = Channel.CreateUnbounded<KvChanges>();
        var watch = new WatchOperation(range, options, batch => batches.Writer.TryWrite(batch))
        {
            Budget = options.Budget,
            Completed = _ => batches.Writer.TryComplete(),
        };
        submit(watch);
        try
        {
            await foreach (KvChanges batch in batches.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                cancellationToken.ThrowIfCancellationRequested();
                watch.OnRead(batch);
                yield return batch;
            }

            throw watch.Error!;
        }
        finally
        {
            watch.Cancel();
        }
    }
}
