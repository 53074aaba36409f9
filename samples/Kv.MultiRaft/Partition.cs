using System.Globalization;
using Kv.Client;

namespace Kv.MultiRaft;

/// <summary>
/// One replicated state machine, as keys below a prefix: <c>head</c> is the number of the last command, <c>log/N</c> is
/// command N, and <c>snapshot</c> is a state that has replaced the commands up to its own number.
/// </summary>
internal sealed class Partition(IKvClient kv) : IDisposable
{
    private const int SnapshotEvery = 100;

    private readonly SemaphoreSlim _applying = new(1);

    /// <summary>This instance's copy, which may lag.</summary>
    public LedgerState State { get; private set; } = LedgerState.Empty;

    /// <summary>Appends through the head: a put-if-absent could refill a slot that a snapshot has emptied.</summary>
    public Task<long> AppendAsync(Deposit deposit) => kv.TransactAsync(async tx =>
    {
        long number = NumberOf(await tx.GetTextAsync("head")) + 1;
        tx.Put("head", number.ToString(CultureInfo.InvariantCulture));
        tx.PutJson(EntryKey(number), deposit, LedgerJson.Default.Deposit);
        return number;
    });

    /// <summary>A linearizable read: the state includes every command that was appended before the call.</summary>
    public async Task<LedgerState> ReadAsync(CancellationToken cancellationToken) =>
        await ApplyUpToAsync(NumberOf(await kv.GetTextAsync("head", cancellationToken)), cancellationToken);

    /// <summary>Keeps <see cref="State"/> current.</summary>
    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        await foreach (KvChanges changes in kv.WatchAsync(KvRange.Key("head"), null, cancellationToken))
        {
            if (changes is [.., { Kind: KvChangeKind.Put } head])
            {
                await ApplyUpToAsync(NumberOf(head.ValueText), cancellationToken);
            }
        }
    }

    /// <summary>Saves this instance's state if the log has grown, and deletes the commands in the snapshot.</summary>
    public async Task SnapshotAsync(CancellationToken cancellationToken)
    {
        LedgerState state = State;
        bool isSaved = await kv.TransactAsync(
            async tx =>
            {
                LedgerState? saved = await tx.GetJsonAsync("snapshot", LedgerJson.Default.LedgerState);
                bool isDue = state.Applied >= (saved?.Applied ?? 0) + SnapshotEvery;
                if (isDue)
                {
                    tx.PutJson("snapshot", state, LedgerJson.Default.LedgerState);
                }

                return isDue;
            },
            cancellationToken);
        if (isSaved)
        {
            await kv.DeleteRangeAsync(EntryKey(0), EntryKey(state.Applied + 1), cancellationToken);
        }
    }

    public void Dispose() => _applying.Dispose();

    private static long NumberOf(string? head) => head is null ? 0 : long.Parse(head, CultureInfo.InvariantCulture);

    private static string EntryKey(long number) => string.Create(CultureInfo.InvariantCulture, $"log/{number:d19}");

    /// <summary>Applies by number, never by arrival: a watch has no order across regions.</summary>
    private async Task<LedgerState> ApplyUpToAsync(long head, CancellationToken cancellationToken)
    {
        await _applying.WaitAsync(cancellationToken);
        try
        {
            while (State.Applied < head)
            {
                Deposit? next = await kv.GetJsonAsync(
                    EntryKey(State.Applied + 1), LedgerJson.Default.Deposit, cancellationToken);

                // A command is deleted only after a snapshot contains it.
                State = next is not null
                    ? State.Apply(next)
                    : (await kv.GetJsonAsync("snapshot", LedgerJson.Default.LedgerState, cancellationToken))!;
            }

            return State;
        }
        finally
        {
            _applying.Release();
        }
    }
}
