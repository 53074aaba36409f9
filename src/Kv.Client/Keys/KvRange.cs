using Kv.Base;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// A key range, given as bytes or text. Its bytes must not change while it is in use. A range delete rejects a null
/// bound, and so the default range.
/// </summary>
/// <param name="Start">The first key, inclusive; empty or null = no lower bound.</param>
/// <param name="End">The end key, exclusive; empty or null = no upper bound.</param>
public readonly record struct KvRange(KvBytes Start, KvBytes End)
{
    /// <summary>Gets the range of all keys.</summary>
    public static KvRange All => new(Array.Empty<byte>(), Array.Empty<byte>());

    /// <summary>Creates the range of all keys that begin with a prefix.</summary>
    /// <param name="prefix">The key prefix; empty or null = all keys.</param>
    /// <returns>The range.</returns>
    public static KvRange Prefix(KvBytes prefix) => new(prefix, KeyOrder.PrefixEnd(prefix.Span) ?? []);

    /// <summary>Creates the range of a single key.</summary>
    /// <param name="key">The key.</param>
    /// <returns>The range.</returns>
    /// <exception cref="ArgumentNullException">The key is null.</exception>
    public static KvRange Key(KvBytes key) => new(key.NotNull(), (byte[])[.. key.Span, 0]);

    /// <summary>Checks whether a key is in the range.</summary>
    /// <param name="key">The key.</param>
    /// <returns>True if the range contains the key.</returns>
    public bool Contains(KvBytes key) => key.Span.SequenceCompareTo(Start.Span) >= 0
        && (End.IsEmpty || key.Span.SequenceCompareTo(End.Span) < 0);

    /// <summary>For a delete, which a variable that was never set must not widen.</summary>
    internal void RequireBounds()
    {
        // Null converts to default memory, which an empty string or array does not.
        if (Start.Memory.Equals(default) || End.Memory.Equals(default))
        {
            throw new ArgumentNullException(
                Start.Memory.Equals(default) ? "start" : "end",
                "a bound or the prefix of a range delete is null or not set; for an open end pass \"\", and to delete "
                    + "all keys KvRange.All");
        }
    }

    /// <summary>What both have in common; null = nothing.</summary>
    internal KvRange? And(KvRange other)
    {
        KvBytes start = Start.Span.SequenceCompareTo(other.Start.Span) >= 0 ? Start : other.Start;
        KvBytes end = End.IsEmpty || (!other.End.IsEmpty && other.End.Span.SequenceCompareTo(End.Span) < 0)
            ? other.End
            : End;
        return end.IsEmpty || start.Span.SequenceCompareTo(end.Span) < 0 ? new KvRange(start, end) : null;
    }
}
