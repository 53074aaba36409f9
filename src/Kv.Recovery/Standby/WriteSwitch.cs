// Owns the change of a whole cluster's write mode. The region of the first key gets a mode before all others, so one
// epoch never has two modes (Read-only law).
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

/// <param name="send">Delivers a mode to the regions of a range, and returns the newest one that they have.</param>
internal sealed class WriteSwitch(Func<WriteMode, KeyInterval, CancellationToken, Task<WriteMode>> send)
{
    private static readonly KeyInterval FirstKey = KeyInterval.Of([], [0]);

    /// <param name="client">Of the cluster.</param>
    /// <param name="grant">Is shown if the client's user is denied; null = there is none.</param>
    public static WriteSwitch Of(IKvClient client, DemotionGrant? grant = null)
    {
        DemotionGrant? shown = null;
        return new WriteSwitch(SendAsync);

        async Task<WriteMode> SendAsync(WriteMode mode, KeyInterval keys, CancellationToken cancellationToken)
        {
            var operation = new WriteModeOperation(mode, keys) { Grant = shown };
            try
            {
                await KvClient.Inside(client)!.RunAsync(operation, cancellationToken);
                return operation.Newest;
            }
            catch (KvAccessDeniedException) when (grant is not null && operation.Grant is null)
            {
                shown = grant;
                return await SendAsync(mode, keys, cancellationToken);
            }
        }
    }

    /// <summary>The newest mode of any region; null = the protocol has none. It needs an administrator.</summary>
    public Task<WriteMode?> FindAsync(CancellationToken cancellationToken) =>
        TrySendAsync(new WriteMode(), cancellationToken);

    /// <summary>Makes a standby read-only that never had a mode. False = its protocol has none yet.</summary>
    public async Task<bool> TryUpgradeStandbyAsync(ulong primary, CancellationToken cancellationToken)
    {
        WriteMode mode = new StoredMode(WriteModeKind.Standby, primary).At(WriteModes.UpgradeEpoch);
        return await TrySendAsync(mode, cancellationToken) is not null;
    }

    /// <summary>
    /// Returns when every region has the chosen mode. The epoch rises even if the mode stays, which voids the changes
    /// of processes that have read the mode earlier.
    /// </summary>
    /// <param name="choose">Gets the current mode. A caller with a fencing key checks that key here.</param>
    /// <param name="cancellationToken">Cancels the operation, which may leave the regions in different modes.</param>
    public Task<WriteMode> ChangeAsync(Func<WriteMode, Task<StoredMode>> choose, CancellationToken cancellationToken) =>
        ChangeAsync(choose, epochMin: 0, cancellationToken);

    /// <summary>The same for a promotion, which begins a term.</summary>
    public async Task<WriteMode> ChangeAsync(
        Func<WriteMode, Task<StoredMode>> choose, ulong epochMin, CancellationToken cancellationToken)
    {
        while (true)
        {
            WriteMode current = await send(new WriteMode(), KeyInterval.All, cancellationToken);
            ulong epoch = checked(Math.Max(current.Epoch, WriteModes.UpgradeEpoch) + 1);
            WriteMode next = (await choose(current)).At(Math.Max(epoch, epochMin));
            if (next.Equals(await send(next, FirstKey, cancellationToken))
                && next.Equals(await send(next, KeyInterval.All, cancellationToken)))
            {
                return next;
            }
        }
    }

    /// <summary>With access control, a store before 0.6.0 denies the requests that it does not know.</summary>
    private static bool IsUnknownToStore(KvException cause) =>
        cause is KvInvalidRequestException { Argument: "command" }
        || (cause is KvAccessDeniedException && cause.Message.Contains("no such request", StringComparison.Ordinal));

    private async Task<WriteMode?> TrySendAsync(WriteMode mode, CancellationToken cancellationToken)
    {
        try
        {
            return await send(mode, KeyInterval.All, cancellationToken);
        }
        catch (KvException cause) when (IsUnknownToStore(cause))
        {
            return null;
        }
    }
}
