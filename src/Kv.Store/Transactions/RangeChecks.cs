// Owns the Decides whose ranges this leader checks. Invariant: of each entry before such a Decide, either the scans
// have seen the effect, or its writes were compared with the ranges (Range law).
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

internal sealed class RangeChecks(
    WriteProposals writes, IndexReads reads, RegionSleep sleep, KnownStores stores, Action<Action<Instant>> post)
{
    /// <summary>Each write of a region is compared with each of its open checks.</summary>
    private const int OpenMax = 64;

    /// <summary>A new check is compared with each write that is not committed yet.</summary>
    private const int ProposedMax = 512;
    private const int ProposedBytesMax = 256 << 10;

    /// <summary>Scans the write's ranges, and then hands it back to be proposed.</summary>
    public void Begin(StorePeer peer, PendingWrite write, RangeCheck check)
    {
        List<PendingWrite> open = peer.Writes.Checking ??= [];
        open.RemoveAll(static one => one.IsAnswered);
        if (WhyNot(peer, check) is { } refused)
        {
            write.Fail(refused);
            return;
        }

        Invariant.Require(peer.Core.IsLeader && peer.Core.CommittedInOwnTerm);
        open.Add(write);
        write.RequiredTerm = peer.Core.Term;
        sleep.Wake(peer);
        var sink = new ScanSink(this, write, check);
        foreach (ScanRequest scan in check.Scans)
        {
            reads.RunWhenApplied(peer, peer.Core.Committed, new ReadRequest
            {
                RequestId = 0,
                Sink = sink,
                Region = write.Region,
                Version = write.Version,
                Deadline = write.Deadline,
                AnyPeer = false,
                Scan = scan,
            });
        }
    }

    /// <summary>Before a write gets its place in the log. False = its check has failed.</summary>
    public static bool Admit(StorePeer peer, PendingWrite write)
    {
        List<PendingWrite>? open = peer.Writes.Checking;
        if (write.Ranges is not null && (open?.Remove(write) != true || write.IsAnswered))
        {
            write.Fail(Errors.NeedsIntents(isContended: false));
            return false;
        }

        Invariant.Require(write.Ranges is null or { UnscannedCount: 0 });
        for (int i = (open?.Count ?? 0) - 1; i >= 0; i--)
        {
            if (open![i].Ranges!.WhyNotAfter(write) is { } changed)
            {
                open[i].Fail(changed);
            }

            if (open[i].IsAnswered)
            {
                open.RemoveAt(i);
            }
        }

        return true;
    }

    private RegionError? WhyNot(StorePeer peer, RangeCheck check)
    {
        if (!peer.Core.IsLeader)
        {
            return Errors.NotLeader(peer.Handle, stores.Find, maybeApplied: false);
        }

        // A new leader does not know what the entries of earlier terms write.
        if (!peer.Core.CommittedInOwnTerm || peer.Writes.Checking!.Count >= OpenMax || Buggify.At("store.ranges.busy"))
        {
            return Errors.NeedsIntents(isContended: false);
        }

        int count = 0;
        long bytes = 0;
        foreach (PendingWrite earlier in peer.Writes.Proposed.SelectMany(static entry => entry.Writes))
        {
            count++;
            bytes += earlier.Command.Count;
            bool isTooMuch = count > ProposedMax || bytes > ProposedBytesMax;
            if ((isTooMuch ? Errors.NeedsIntents(isContended: false) : check.WhyNotAfter(earlier)) is { } refused)
            {
                return refused;
            }
        }

        return null;
    }

    /// <summary>Any thread.</summary>
    private void OnScanned(PendingWrite write, RangeCheck check, RegionError? refused) => post(_ =>
    {
        if (refused is not null)
        {
            write.Fail(refused);
        }
        else if (--check.UnscannedCount == 0 && !write.IsAnswered)
        {
            writes.Take([write]);
        }
    });

    private sealed class ScanSink(RangeChecks owner, PendingWrite write, RangeCheck check) : IResponseSink
    {
        public void OnResponse(Response response) => owner.OnScanned(write, check, check.WhyNot(response));
    }
}
