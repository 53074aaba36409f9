namespace Kv.Protocol;

/// <summary>
/// Versions of what stores write into the log and say to each other. What is new there and may not be passed over by a
/// store that does not know it raises <see cref="Newest"/>, and is used only once that version is in force: when every
/// store of the cluster knows it (Apply law).
/// </summary>
public static class ProtocolVersion
{
    /// <summary>The lowest version at which a store works. An older directory is raised to it when it opens.</summary>
    public const uint Oldest = 10;

    /// <summary>
    /// Stores say in which of their lives they speak, and peers are compared (Life and Compare laws).
    /// </summary>
    public const uint Lives = 4;

    /// <summary>Values may end, and writes add to numbers and append to values: version 3 of commands.</summary>
    public const uint Expiry = 5;

    /// <summary>Regions are kept as they are at an entry (View law), and their revisions can be raised.</summary>
    public const uint Views = 6;

    /// <summary>Stores forward requests to a leader that the client cannot reach.</summary>
    public const uint Forwarding = 7;

    /// <summary>A put can keep the key's TTL: version 4 of commands.</summary>
    public const uint KeptTtl = Forwarding;

    /// <summary>Appends and their responses travel as rows of one message.</summary>
    public const uint AppendRows = Forwarding;

    /// <summary>Regions keep their changes for watchers (Change law).</summary>
    public const uint Watch = Forwarding;

    /// <summary>Stores spread and enforce the access policy.</summary>
    public const uint Access = 7;

    /// <summary>Transactions with an idempotency key.</summary>
    public const uint CommitOnce = 7;

    /// <summary>Regions store the outcomes of idempotency keys in the engine, for their full time.</summary>
    public const uint KeyedOutcomes = 8;

    /// <summary>The engine may keep large values in blob files, which earlier releases cannot repair.</summary>
    public const uint BlobFiles = 8;

    /// <summary>Transactions hold ranges: version 5 of commands.</summary>
    public const uint RangeIntents = 8;

    /// <summary>Heartbeats and reports say how far a store's engine is behind, and why it is not ready.</summary>
    public const uint FlowControl = 9;

    /// <summary>The change feed reports touches and sequences, and placement records a standby's progress.</summary>
    public const uint Standby = 9;

    /// <summary>A view pauses writes only until its entry is proposed.</summary>
    public const uint ShortPause = 9;

    /// <summary>Transactions may be staged: version 4 of steps.</summary>
    public const uint ParallelCommits = 9;

    /// <summary>Reports name the regions whose scans skip many rows.</summary>
    public const uint SkippedRows = 10;

    /// <summary>Regions have a write mode, and remember the views of standbys (Read-only law).</summary>
    public const uint WriteModes = 10;

    /// <summary>Stores tell a returning store that a recovery has declared it lost, and sites serve only as primaries.
    /// </summary>
    public const uint OneCluster = 11;

    /// <summary>The newest version that this program knows.</summary>
    public const uint Newest = OneCluster;

    /// <summary>
    /// While any store has a label of this name, the active version does not rise. A label, because the hold has to be
    /// set while the previous release still runs placement.
    /// </summary>
    public const string HoldLabel = "kvstore.upgrade-hold";

    /// <summary>
    /// The value of <see cref="HoldLabel"/> on a store that an application runs. No administrator can remove it, since
    /// that removal would outlast the application's next upgrade.
    /// </summary>
    public const string EmbeddedHold = "embedded";
}
