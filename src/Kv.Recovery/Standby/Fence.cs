using System.Text;
using Kv.Client;

namespace Kv.Recovery.Standby;

/// <summary>
/// A process's right to write to the standby. Every transaction checks its fencing key, so none commits once another
/// process or a promotion has replaced that key. After a failure the process replaces the key itself, so that a commit
/// in doubt cannot overwrite what follows it (Standby law).
/// </summary>
/// <param name="standby">The cluster.</param>
/// <param name="key">The fencing key of this kind of process.</param>
/// <param name="process">Differs between all processes.</param>
internal sealed class Fence(IStandby standby, string key, string process)
{
    private const int RowsMax = 900;
    private const int BytesMax = 1 << 20;

    /// <summary>More than the check of the fencing key adds to a write.</summary>
    private const int CheckBytes = 64;

    /// <summary>Begins the name of a process that is no service.</summary>
    private const string CommandMark = "command:";

    private long _takenCount;
    private bool _wasHeld;
    private byte[] _token = [];

    /// <summary>The init under which a service has taken the key; null for a command.</summary>
    private string? _roleId;

    public static Fence ForCommand(IStandby standby, string process) =>
        new(standby, StandbyKeys.ApplyFence, CommandMark + process);

    /// <summary>
    /// For a service: takes the fencing key of a standby that follows its primary, and returns the state after that.
    /// </summary>
    /// <param name="check">Throws if the process must not work on this standby.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="RecoveryException">The cluster is no such standby, or a command has taken over.</exception>
    /// <exception cref="TakenOverException">Another process of this service has taken over.</exception>
    public async Task<StandbyState> TakeAsync(Action<StandbyState> check, CancellationToken cancellationToken)
    {
        while (true)
        {
            StandbyState state = await RequireFollowingAsync(cancellationToken);
            check(state);
            _roleId = state.Role.Id;
            if (await TryTakeAsync([state.SameRole], [], cancellationToken))
            {
                return await StandbyState.ReadAsync(standby, cancellationToken);
            }
        }
    }

    /// <summary>Takes the fencing key in one transaction with the rows. False = a condition does not hold.</summary>
    /// <exception cref="RecoveryException">Another process has taken over.</exception>
    public async Task<bool> TryTakeAsync(
        IReadOnlyList<Condition> conditions, IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken)
    {
        byte[]? current = await standby.GetAsync(key, cancellationToken);
        if (_wasHeld && !current.AsSpan().StartsWith(Encoding.UTF8.GetBytes($"{process} ")))
        {
            RequireResumable(current);
        }

        _token = Encoding.UTF8.GetBytes($"{process} {++_takenCount}");
        bool isTaken = await standby.CommitAsync(
            [.. conditions, new Condition(key, current)], [.. rows, StandbyKeys.Row(key, _token)], cancellationToken);
        _wasHeld |= isTaken;
        return isTaken;
    }

    /// <summary>Writes the rows in one transaction.</summary>
    /// <exception cref="RecoveryException">Another process has taken over.</exception>
    public async Task CommitAsync(IReadOnlyList<KvViewRow> rows, CancellationToken cancellationToken)
    {
        if (!await standby.CommitAsync([new Condition(key, _token)], rows, cancellationToken))
        {
            if (_roleId is not null)
            {
                await RequireFollowingAsync(cancellationToken);
            }

            RequireResumable(await standby.GetAsync(key, cancellationToken));
            throw new KvException("a switchover was undone");
        }
    }

    /// <summary>Writes any number of rows, in as many transactions as they need.</summary>
    public async Task WriteAsync(IAsyncEnumerable<KvViewRow> rows, CancellationToken cancellationToken)
    {
        List<KvViewRow> batch = [];
        int bytes = 0;
        int rowsMax = Math.Clamp(standby.StoreLimits.BatchCountMax - 1, 1, RowsMax);
        int bytesMax = Math.Min(standby.StoreLimits.BatchBytesMax - CheckBytes, BytesMax);
        await foreach (KvViewRow row in rows)
        {
            int rowBytes = Backup.RowCodec.BytesOf(row);
            if (batch.Count == rowsMax || (batch.Count > 0 && bytes + rowBytes > bytesMax))
            {
                await CommitAsync(batch, cancellationToken);
                batch = [];
                bytes = 0;
            }

            batch.Add(row);
            bytes += rowBytes;
        }

        if (batch.Count > 0)
        {
            await CommitAsync(batch, cancellationToken);
        }
    }

    public Task DeleteAsync(KvRange range, CancellationToken cancellationToken) => WriteAsync(
        standby.ScanAsync(range, keysOnly: true, cancellationToken)
            .Select(static row => new KvViewRow { Key = row.Key }),
        cancellationToken);

    private static RecoveryException Lost() =>
        RecoveryException.Failure(
            "a newer process has taken the standby over, such as kvctl standby promote, cancel or init");

    /// <summary>A service waits through a switchover, since that may be undone.</summary>
    private async Task<StandbyState> RequireFollowingAsync(CancellationToken cancellationToken)
    {
        StandbyState? state = await StandbyState.FindAsync(standby, cancellationToken);
        if (_wasHeld && state?.Role.Id != _roleId)
        {
            throw Lost();
        }

        return state?.Role switch
        {
            null => throw StandbyState.NoStandby(),
            { Phase: StandbyPhase.Following } => state,
            { Switchover: not null } => throw new KvException(state.WhyNotFollowing()!),
            _ => throw RecoveryException.Failure(state.WhyNotFollowing()!),
        };
    }

    /// <summary>Only a service takes its key back, and only from a command.</summary>
    private void RequireResumable(byte[]? holder)
    {
        if (_roleId is null)
        {
            throw Lost();
        }

        if (holder is not null && !holder.AsSpan().StartsWith(Encoding.UTF8.GetBytes(CommandMark)))
        {
            throw new TakenOverException();
        }
    }
}
