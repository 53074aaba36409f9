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

        while (true)
        {
            // The operation bounds it by bytes.
            var batches = Channel.CreateUnbounded<KvChanges>();
            var watch = new WatchOperation(range, options, batch => batches.Writer.TryWrite(batch))
            {
                Budget = options.Budget,
                IsPrimaryOnly = options.IsPrimaryOnly,
                Completed = _ => batches.Writer.TryComplete(),
            };
            submit(watch);
            KvCursor? cursor = options.From;
            try
            {
                await foreach (KvChanges batch in batches.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    watch.OnRead(batch);
                    cursor = batch.Cursor;
                    yield return batch;
                }
            }
            finally
            {
                watch.Cancel();
            }

            // The cursor of another cluster begins with a reset.
            options = watch.Error is KvUnavailableException { IsSiteChange: true }
                ? options.StartingAt(cursor)
                : throw watch.Error!;
        }
    }
}
