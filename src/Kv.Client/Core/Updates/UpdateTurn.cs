using System.Security.Cryptography;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Queues one update for its key: in its client, and after a conflict also at the leader, as a transaction does. The
/// update still reads and writes through the application's decorators.
/// </summary>
internal sealed class UpdateTurn(KvClient client, ByteString key, CancellationToken cancellationToken)
    : IAsyncDisposable
{
    private const int ReleaseMsMax = 250;

    private KeyTurns.Turn? _turn;
    private ulong _reservation;

    /// <summary>Whether another update of this client is about to change the key.</summary>
    public bool MustWait => client.Turns.IsTaken(key);

    /// <summary>Null = the client is another implementation, which has no queues.</summary>
    public static UpdateTurn? Of(IKvClient client, byte[] key, CancellationToken cancellationToken) =>
        KvClient.Inside(client) is { } inner
            ? new UpdateTurn(inner, KeyPrefix.StoredKey(client, key), cancellationToken)
            : null;

    /// <summary>Takes the turn, unless the update has it. True = it had to wait, so its read is stale.</summary>
    public async ValueTask<bool> TakeAsync()
    {
        if (_turn is not null)
        {
            return false;
        }

        long timeoutMs = (long)client.Options.OperationTimeout.TotalMilliseconds;
        _turn = await client.Turns.TakeAsync(key, timeoutMs, cancellationToken).ConfigureAwait(false);
        if (_turn is { HasWaited: true, Line.HasRivals: true })
        {
            await ReserveAsync().ConfigureAwait(false);
        }

        return _turn.HasWaited;
    }

    /// <summary>Keeps other clients' writes of the key waiting until this client's next conditional one.</summary>
    public ValueTask ReserveAsync()
    {
        _turn!.Line.HasRivals = true;
        _reservation = _reservation != 0
            ? _reservation
            : BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
        return KeepAsync(client.RunAsync(NewOperation(ReservationAction.Reserve, timeoutMs: 0), cancellationToken));
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            if (_reservation != 0 && client.Turns.Reservations.TryRemove(KeyValuePair.Create(key, _reservation)))
            {
                ReserveOperation release = NewOperation(ReservationAction.Release, ReleaseMsMax);
                await client.RunAsync(release, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (KvException)
        {
            // The reservation expires.
        }
        finally
        {
            _turn?.Dispose();
        }
    }

    /// <summary>The leader may also have granted a reservation whose call has failed.</summary>
    private async ValueTask KeepAsync(ValueTask reserving)
    {
        try
        {
            await reserving.ConfigureAwait(false);
            client.Turns.Reservations[key] = _reservation;
        }
        catch
        {
            client.Turns.Reservations.TryAdd(key, _reservation);
            throw;
        }
    }

    private ReserveOperation NewOperation(ReservationAction action, int timeoutMs) =>
        new([new ReservedKey(key, IsShared: false)], _reservation, action)
        {
            TimeoutMs = timeoutMs,
            OmitsValues = true,
        };
}
