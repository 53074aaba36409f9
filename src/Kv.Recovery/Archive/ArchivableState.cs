using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Standby;

namespace Kv.Recovery.Archive;

/// <summary>Keeps the states that no application has made out of the archive, and so out of its feed.</summary>
internal static class ArchivableState
{
    private static readonly ByteString[] Markers =
        [ByteString.CopyFromUtf8(ReservedKeys.Restore), ByteString.CopyFromUtf8(StandbyKeys.Role)];

    /// <param name="view">Of the next step.</param>
    /// <param name="archivedClusterId">Of the archive's newest step; null = there is none.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="RecoveryException">The cluster is a standby, is being restored, or waits for that.</exception>
    public static async Task RequireAsync(
        ViewReader view, ulong? archivedClusterId, CancellationToken cancellationToken)
    {
        await foreach (ViewRow marker in view.ReadKeysAsync(Markers, sequences: false, cancellationToken))
        {
            throw RecoveryException.Failure(marker.Key == Markers[0]
                ? "a full restore into the cluster is not finished"
                : "the cluster is a standby; archive its primary");
        }

        if (archivedClusterId is { } id && id != view.Cursor.ClusterId && await IsEmptyAsync(view, cancellationToken))
        {
            throw RecoveryException.Failure(
                "the seeds lead to another cluster, which has no keys yet; its timeline begins after its restore, or "
                    + "with its first key");
        }
    }

    private static async Task<bool> IsEmptyAsync(ViewReader view, CancellationToken cancellationToken)
    {
        await foreach (var _ in view.ReadRangeAsync(KvRange.All, sequences: true, cancellationToken))
        {
            return false;
        }

        return true;
    }
}
