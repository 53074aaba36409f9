using Kv.Base;

namespace Kv.Store.Timing;

/// <summary>The progress of an entry on its leader. The raft loop writes it, and any thread may read it.</summary>
public record EntryTimes(Instant Proposed)
{
    /// <summary>When the leader's own log held it durably.</summary>
    public Instant Synced { get; set; }

    /// <summary>When it went to the apply loop.</summary>
    public Instant Committed { get; set; }

    /// <summary>The followers' acknowledgements, for a traced entry. The list is replaced, never changed.</summary>
    public IReadOnlyList<(StoreId Store, Instant At)> Acknowledged { get; set; } = [];
}
