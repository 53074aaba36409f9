namespace Kv.Store.Loop;

/// <summary>
/// What the apply loop reports back.
/// </summary>
internal sealed class ApplyResults(LoopParts loop)
{
    public bool Take(List<ApplyDone> reports)
    {
        for (int i = 0; i < reports.Count; i++)
        {
            if (i + 1 < reports.Count && reports[i + 1].Applier is { } next)
            {
                loop.Peers.Prefetch(next.Handle.Id);
            }

            ApplyDone report = reports[i];
            if (report.Applier is null)
            {
                loop.Progress.OnAnswer(report.PingNumber);
                continue;
            }

            if (report.Change is RecoveryChange)
            {
                loop.Recovery.Reopen(report.Applier);
                continue;
            }

            if (loop.Peers.Find(report.Applier.Handle.Id) is not { } peer || peer.Applier != report.Applier)
            {
                // A snapshot has taken the peer's place meanwhile. What it did to others before is done all the same.
                loop.Changes.TakeConsequences(report.Change);
                loop.Stopped.MaybeEnd(report);
                continue;
            }

            if (report.StoppedBy is { } reason)
            {
                loop.Stopped.Stop(peer, reason);
                continue;
            }

            if (report.Change is { } change)
            {
                loop.Changes.OnApplied(peer, change, report.Index);
                loop.Peers.Touch(peer);
            }

            if (!peer.IsBuried)
            {
                peer.Core.OnApplied(report.Index);
                loop.Reads.RunIndexedReads(peer);
                loop.Readies.TouchIfDue(peer);
            }
        }

        return reports.Count > 0;
    }
}
