using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Cluster;

/// <summary>What placement knows of one store: its durable record, and what it reported in this leadership.</summary>
internal sealed class StoreEntry(StoreRecord record)
{
    public StoreRecord Record { get; set; } = record;

    /// <summary>
    /// It counts as down, whenever it was heard last: it was replaced, or unsafe recovery went on without it.
    /// </summary>
    public bool IsGivenUp => Record.Replaced || Record.Lost;

    /// <summary>The record's addresses with the newest incarnation and version reported.</summary>
    public StoreInfo Info { get; set; } = record.Store;

    public StoreId Id => new(Record.Store.Id);

    public bool Reported { get; private set; }

    /// <summary>When its last report arrived; it may still wait to be processed.</summary>
    public Instant LastSign { get; set; }

    public ulong Incarnation { get; private set; }

    public ulong Sequence { get; private set; }

    /// <summary>No report was lost from this one on.</summary>
    public ulong UnbrokenSince { get; private set; }

    /// <summary>It has reported every region it holds, in its newest incarnation and to this leadership.</summary>
    public bool ReportedInFull { get; private set; }

    /// <summary>Regions it named since its last full report, which may take several messages.</summary>
    public HashSet<RegionId> Named { get; } = [];

    /// <summary>Its peers that have stopped because of damage.</summary>
    public IReadOnlyList<StoppedPeer> StoppedPeers { get; set; } = [];

    public bool Stopping { get; private set; }

    /// <summary>Its disk hangs: it still reports, but can do nothing else.</summary>
    public bool Stalled { get; private set; }

    /// <summary>The newest wish for it is its removal.</summary>
    public bool RemovalAsked { get; set; }

    /// <summary>Of the bytes of peers that it could hold.</summary>
    public RecentPeak Capacity { get; } = new();

    /// <summary>As the last scheduling round counted them.</summary>
    public LinkCounts Links { get; set; }

    /// <summary>What the placement rules say of it; a new value when its labels or the rules change.</summary>
    public StorePlace Place { get; set; } = StorePlace.None;

    /// <summary>Number of the store list that was last sent to it.</summary>
    public ulong StoreListSent { get; set; }

    /// <summary>Its newest report; null = none in this leadership.</summary>
    public StoreReport? Load { get; private set; }

    /// <summary>The labels it was started with, changed by those that administrators have set.</summary>
    public Dictionary<string, string> Labels()
    {
        var labels = new Dictionary<string, string>(Info.Labels, StringComparer.Ordinal);
        foreach ((string name, string value) in Record.Labels)
        {
            if (name == ProtocolVersion.HoldLabel && labels.GetValueOrDefault(name) == ProtocolVersion.EmbeddedHold)
            {
                continue;
            }

            if (value.Length == 0)
            {
                labels.Remove(name);
            }
            else
            {
                labels[name] = value;
            }
        }

        return labels;
    }

    public bool IsOutdated(StoreReport report) => report.Incarnation < Incarnation
        || (report.Incarnation == Incarnation && report.Sequence <= Sequence && Reported);

    /// <summary>Takes what a report says of the store itself, except for its address and its stopped peers.</summary>
    public void Take(StoreReport report)
    {
        if (report.Incarnation != Incarnation || !Reported || report.Sequence != Sequence + 1)
        {
            // The store was restarted, or a report was lost: it has to report everything again.
            ReportedInFull = false;
            UnbrokenSince = report.Sequence;
            Named.Clear();
        }

        Incarnation = report.Incarnation;
        Sequence = report.Sequence;
        Reported = true;
        Load = report;
        Stopping = report.Stopping;
        Stalled = report.Stalled;
    }

    public void EndFullReport()
    {
        ReportedInFull = true;
        Named.Clear();
    }
}
