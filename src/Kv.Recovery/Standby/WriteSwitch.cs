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

    /// <summary>The newest mode of any region. It needs an administrator.</summary>
    public Task<WriteMode> FindAsync(CancellationToken cancellationToken) =>
        send(new WriteMode(), KeyInterval.All, cancellationToken);

    /// <summary>Makes a standby read-only that never had a mode, such as one that 0.5.0 has set up.</summary>
    public Task UpgradeStandbyAsync(ulong primary, CancellationToken cancellationToken) => send(
        new StoredMode(WriteModeKind.Standby, primary).At(WriteModes.UpgradeEpoch), KeyInterval.All, cancellationToken);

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
            WriteMode current = await FindAsync(cancellationToken);
            ulong epoch = checked(Math.Max(current.Epoch, WriteModes.UpgradeEpoch) + 1);
            WriteMode next = (await choose(current)).At(Math.Max(epoch, epochMin));
            if (next.Equals(await send(next, FirstKey, cancellationToken))
                && next.Equals(await send(next, KeyInterval.All, cancellationToken)))
            {
                return next;
            }
        }
    }
}
