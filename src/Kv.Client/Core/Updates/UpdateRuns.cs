namespace Kv.Client.Core;

/// <summary>Runs the function of one update, and writes its result if the key is unchanged.</summary>
internal sealed class UpdateRuns(IKvClient client, byte[] key, PutOptions options, CancellationToken cancellationToken)
{
    // With a race lost, another caller's change was made: so many in a row mean that one key is asked too much of.
    private const int RacesMax = 1000;

    public async ValueTask<byte[]?> RunAsync(Func<ValueWithRevision?, ValueTask<byte[]?>> change)
    {
        if (UpdateTurn.Of(client, key, cancellationToken) is not { } turn)
        {
            return await RunAsync(change, turn: null).ConfigureAwait(false);
        }

        await using (turn.ConfigureAwait(false))
        {
            if (turn.MustWait)
            {
                await turn.TakeAsync().ConfigureAwait(false);
            }

            return await RunAsync(change, turn).ConfigureAwait(false);
        }
    }

    private async ValueTask<byte[]?> RunAsync(Func<ValueWithRevision?, ValueTask<byte[]?>> change, UpdateTurn? turn)
    {
        ValueWithRevision? held = await ReadAsync().ConfigureAwait(false);
        for (int race = 0; race < RacesMax; race++)
        {
            byte[]? changed = await change(held).ConfigureAwait(false);
            if (changed is null && held is null)
            {
                return null;
            }

            if (turn is not null && await turn.TakeAsync().ConfigureAwait(false))
            {
                held = await ReadAsync().ConfigureAwait(false);
                continue;
            }

            ConditionalReceipt receipt = await WriteAsync(held, changed).ConfigureAwait(false);
            if (receipt.Applied)
            {
                return changed;
            }

            // After a single conflict, a plain retry is quicker than the leader's queue.
            bool queues = turn is not null && race > 0;
            if (queues)
            {
                await turn!.ReserveAsync().ConfigureAwait(false);
            }

            held = queues || receipt.CurrentDropped ? await ReadAsync().ConfigureAwait(false) : receipt.Current;
        }

        throw new KvTimeoutException(
            $"the update of key {KeyText.Of(key)} conflicted with other writes {RacesMax} times; nothing was written");
    }

    private ValueTask<ValueWithRevision?> ReadAsync() =>
        client.GetWithRevisionAsync(key, options: null, cancellationToken);

    private ValueTask<ConditionalReceipt> WriteAsync(ValueWithRevision? held, byte[]? changed)
    {
        KvExpectation expected = held is { } old ? KvExpectation.Revision(old.Revision) : KvExpectation.Absent;
        return changed is null
            ? client.CompareAndDeleteAsync(key, expected, cancellationToken)
            : client.CompareAndPutAsync(key, expected, changed, options, cancellationToken);
    }
}
