using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Ctl.Text;
using Kv.Protocol.V1;

namespace Kv.Ctl.Standby;

/// <summary>For a primary that cannot be made read-only: checks that its writers have stopped.</summary>
internal sealed class QuietPrimary(IPrimary primary, StandbyOptions options)
{
    /// <summary>The primary is first seen without a write for so long.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);

    /// <exception cref="RecoveryException">The primary was written before the work had ended.</exception>
    public async Task RunAsync(Func<Task> work, CancellationToken cancellationToken)
    {
        // Only a watched primary notes its deletes.
        await primary.WatchAsync(from: null, cancellationToken).FirstAsync(cancellationToken);
        await using PrimaryView quiet = await primary.OpenViewAsync(standby: null, static _ => { }, cancellationToken);
        await options.PauseAsync(QuietTime, cancellationToken);
        await RequireNoWriteAsync(quiet.Reader, cancellationToken);
        await work();
        await RequireNoWriteAsync(quiet.Reader, cancellationToken);
    }

    /// <summary>The delete of a key with a TTL proves nothing, because keys still expire.</summary>
    private static async Task<ByteString?> FindWrittenAsync(
        ViewReader since, IReadOnlyList<Change> changes, CancellationToken cancellationToken)
    {
        if (changes.FirstOrDefault(static one => one.Kind is ChangeKind.Put or ChangeKind.RangeDeleted) is { } write)
        {
            return write.Key;
        }

        IEnumerable<ByteString> deleted =
            changes.Where(static one => one.Kind == ChangeKind.Delete).Select(static one => one.Key);
        return (await since.ReadKeysAsync(deleted, sequences: false, cancellationToken)
            .FirstOrDefaultAsync(static row => row is { Found: true, Expiry: 0, LeaseMs: 0 }, cancellationToken))?.Key;
    }

    private async Task RequireNoWriteAsync(ViewReader since, CancellationToken cancellationToken)
    {
        await foreach (KvChanges batch in primary.WatchAsync(since.Cursor, cancellationToken))
        {
            if (await FindWrittenAsync(since, batch.Response.Changes, cancellationToken) is { } key)
            {
                throw RecoveryException.Failure(
                    $"the primary still receives writes, such as to the key {ByteText.Format(key.Span)}; stop its "
                        + "writers, and run this command again. The standby is not promoted");
            }

            if (batch.IsCurrent)
            {
                return;
            }
        }
    }
}
