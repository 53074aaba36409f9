// Owns when this store accepts parallel commits. No law rests on it: a view checks for staged transactions itself.
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Store.Links;

namespace Kv.Store.Transactions;

/// <summary>Safe from any thread.</summary>
internal sealed class Staging(TimeProvider clock, ProposalCredits credits, LinkWatch links, long afterViewMs)
{
    /// <summary>A parallel commit saves a round, but has one step more. So a busy store does not offer it.</summary>
    private const int WaitingBytesMax = 8 * 1024;

    /// <summary>Writes that wait for the network are no load.</summary>
    private const long WaitingBytesPerRoundTripMs = 4 * 1024;

    private long _resumesAt;

    /// <summary>See <see cref="Response.AllowsStaging"/>.</summary>
    public bool IsOffered => !IsBusy && !AwaitsView;

    private bool IsBusy => credits.Bytes > Math.Max(WaitingBytesMax, WaitingBytesPerRoundTripMs * links.FarthestMs);

    private bool AwaitsView => Instant.Now(clock).Nanoseconds < Volatile.Read(ref _resumesAt);

    /// <summary>A view opens only while none of its regions has a staged transaction, so no more may come.</summary>
    public void OnOpeningView() => Volatile.Write(ref _resumesAt, Instant.Now(clock).PlusMs(afterViewMs).Nanoseconds);

    public RegionError? WhyNot(TransactionStep step) =>
        step.Staged.Count > 0 && AwaitsView && !Buggify.At("store.staging.besideView")
            ? Errors.Busy("a view is being opened, so no parallel commit begins", 0)
            : null;
}
