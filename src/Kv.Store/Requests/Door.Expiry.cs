// How values end: by a command in the log, so that what was dead once is dead for every reader to come, whatever clock
// the next leader has (Expiry law).
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Expiring;

namespace Kv.Store.Requests;

internal sealed partial class Door
{
    /// <summary>
    /// A read has met a value that is due, in a region whose time has not come that far: nothing was written since. The
    /// entry that removes it moves region time on, and then the read looks again.
    /// </summary>
    public void EndDue(ReadRequest read, byte[] key, ulong revision)
    {
        if (LedElsewhere(read.Region) is { } elsewhere)
        {
            read.Fail(elsewhere);
            return;
        }

        Sweep(read.Region, since: null, [new DueValue(key, revision)], error =>
        {
            if (error is not null)
            {
                error.MaybeApplied = false;
                read.Fail(error);
                return;
            }

            read.Confirmed = false;
            read.GateSeen = null;
            if (!_raft.TryPostRead(read))
            {
                read.Fail(Errors.Busy("too many requests wait", 50));
            }
        });
    }

    /// <summary>
    /// Removes values that are due, each only if it is still the one of that revision. Answers null once that is
    /// applied. Leases are judged in one term and version of the region, and removed in no other.
    /// </summary>
    public void Sweep(
        RegionHandle region, LeaseStart? since, IReadOnlyList<DueValue> rows, Action<RegionError?> done)
    {
        RegionError? refused = _context.Protocol.Current < ProtocolVersion.Expiry
            ? Errors.Busy("the store has not learned yet that the active protocol supports TTLs", 50)
            : Propose(
                region, since?.Version ?? region.Descriptor.Epoch.Version,
                EntryCodec.EncodeSweep(OwnIdentity(region), rows), new Request(), new SweepSink(done),
                since?.Term ?? Term.Zero);
        if (refused is not null)
        {
            done(refused);
        }
    }

    private sealed class SweepSink(Action<RegionError?> done) : IResponseSink
    {
        public void OnResponse(Response response) => done(response.Error);
    }
}
