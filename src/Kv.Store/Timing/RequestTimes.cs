// Owns the moments at which one request passed from stage to stage. Only the request's owner writes them, and
// only before its response; the sink may then reuse the object. No decision depends on them.
using Kv.Base;

namespace Kv.Store.Timing;

/// <summary>Each moment is <see cref="Instant.Zero"/> if the request did not get that far.</summary>
public class RequestTimes
{
    /// <summary>The W3C trace context that followers continue; null = the request is not traced.</summary>
    public string? TraceParent { get; set; }

    /// <summary>When it left the queue for held keys.</summary>
    public Instant Admitted { get; set; }

    /// <summary>Whether another store serves it.</summary>
    public bool IsForwarded { get; set; }

    /// <summary>When its ReadIndex round ended; <see cref="Instant.Never"/> while it waits for one.</summary>
    public Instant Confirmed { get; set; }

    /// <summary>Of the entry that holds a write.</summary>
    public EntryTimes? Entry { get; set; }

    protected void Clear()
    {
        (Admitted, Confirmed) = (Instant.Zero, Instant.Zero);
        (TraceParent, IsForwarded, Entry) = (null, false, null);
    }
}
