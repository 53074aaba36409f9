using Kv.Client;
using Kv.Os;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>
/// The right of one process to restore into a cluster: its name in the <see cref="RestoreMark"/>. Whoever runs the
/// command again takes it over at once, and the process before finds that out before it writes on. Safe for use by
/// several threads.
/// </summary>
internal sealed class RestoreClaim : IDisposable
{
    /// <summary>What was seen longer ago, or before this process was stopped for a while, is looked at again.</summary>
    private static readonly TimeSpan TrustTime = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How often progress is saved. Each save puts the mark's key into a table of rows from elsewhere, which the stores
    /// then have to compact with all that lies between.
    /// </summary>
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(30);

    private static readonly byte[] Key = ByteText.ToBytes(RestoreMark.Key);

    private readonly IKvClient _client;
    private readonly SemaphoreSlim _turn = new(1);
    private readonly RestoreMark _mark;
    private ulong _revision;
    private long _seenAt;
    private long _savedAt;

    private RestoreClaim(IKvClient client, RestoreMark mark, ulong revision) =>
        (_client, _mark, _revision) = (client, mark, revision);

    /// <summary>What the cluster's revisions have to be raised to.</summary>
    public ulong Revision => _mark.Revision;

    public long SequenceAdvance => _mark.SequenceAdvance;

    /// <param name="client">The cluster.</param>
    /// <param name="mark">What is found there, or shall be there from now on.</param>
    /// <param name="revision">Of what is found; 0 = nothing is there.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public static async Task<RestoreClaim> TakeAsync(
        IKvClient client, RestoreMark mark, ulong revision, CancellationToken cancellationToken)
    {
        var claim = new RestoreClaim(client, mark with { Run = Guid.NewGuid() }, revision);
        await claim.SaveAsync(cancellationToken);
        return claim;
    }

    public bool IsWritten(int region) => _mark.IsWritten(region);

    /// <summary>Notes whether the rows of a region are written.</summary>
    public async Task SetWrittenAsync(int region, bool isWritten, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            _mark.SetWritten(region, isWritten);
            if (!isWritten || BootTimeProvider.Instance.GetElapsedTime(_savedAt) >= SaveInterval)
            {
                await SaveAsync(cancellationToken);
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>To be called before each write.</summary>
    /// <exception cref="RecoveryException">Another process restores now.</exception>
    public async ValueTask ConfirmAsync(CancellationToken cancellationToken)
    {
        if (BootTimeProvider.Instance.GetElapsedTime(Volatile.Read(ref _seenAt)) < TrustTime)
        {
            return;
        }

        await _turn.WaitAsync(cancellationToken);
        try
        {
            long askedAt = BootTimeProvider.Instance.GetTimestamp();
            _revision = await _client.GetWithRevisionAsync(Key, options: null, cancellationToken) is { } found
                && RestoreMark.Parse(found.Value).Run == _mark.Run
                    ? found.Revision
                    : throw Taken();
            Volatile.Write(ref _seenAt, askedAt);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>The cluster is whole.</summary>
    public async Task EndAsync(CancellationToken cancellationToken)
    {
        await ConfirmAsync(cancellationToken);
        await _client.DeleteAsync(Key, cancellationToken);
    }

    public void Dispose() => _turn.Dispose();

    private static RecoveryException Taken() =>
        RecoveryException.Failure(
            "another process has taken over the restore into this cluster, so this one has stopped");

    private async Task SaveAsync(CancellationToken cancellationToken)
    {
        byte[] text = _mark.ToBytes();
        while (true)
        {
            long askedAt = BootTimeProvider.Instance.GetTimestamp();
            try
            {
                ConditionalReceipt receipt = _revision == 0
                    ? await _client.PutIfAbsentAsync(Key, text, cancellationToken)
                    : await _client.CompareAndPutAsync(
                        Key, KvExpectation.Revision(_revision), text, cancellationToken);
                _revision = receipt.Applied ? receipt.Revision : throw Taken();
                Volatile.Write(ref _seenAt, askedAt);
                _savedAt = askedAt;
                return;
            }
            catch (KvUndeterminedException) when (!cancellationToken.IsCancellationRequested)
            {
                ValueWithRevision? found = await _client.GetWithRevisionAsync(Key, options: null, cancellationToken);
                if (found is { } mark && RestoreMark.Parse(mark.Value).Run == _mark.Run)
                {
                    _revision = mark.Revision;
                }
            }
        }
    }
}
