using Kv.Base;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// A key range, given as bytes or text. Its bytes must not change while it is in use. In a read, an empty or null bound
/// is open. A range delete rejects such a bound, and takes an open side only from <see cref="From"/>,
/// <see cref="Before"/> or <see cref="All"/>.
/// </summary>
/// <param name="Start">The first key, inclusive.</param>
/// <param name="End">The end key, exclusive.</param>
public readonly record struct KvRange(KvBytes Start, KvBytes End)
{
    /// <summary>Gets the range of all keys.</summary>
    public static KvRange All => new(KvBytes.Open, KvBytes.Open);

    /// <summary>Creates the range from a key to the last key.</summary>
    /// <param name="start">The first key, inclusive.</param>
    /// <returns>The range.</returns>
    public static KvRange From(KvBytes start) => new(start, KvBytes.Open);

    /// <summary>Creates the range of all keys before a key.</summary>
    /// <param name="end">The end key, exclusive.</param>
    /// <returns>The range.</returns>
    public static KvRange Before(KvBytes end) => new(KvBytes.Open, end);

    /// <summary>Creates the range of all keys that begin with a prefix.</summary>
    /// <param name="prefix">The key prefix. In a read, empty or null = all keys; a range delete rejects both.</param>
    /// <returns>The range.</returns>
    public static KvRange Prefix(KvBytes prefix) =>
        KeyOrder.PrefixEnd(prefix.Span) is { } end ? new(prefix, end) : From(prefix);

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

    /// <summary>For bounds that the product has computed, in which empty always means open.</summary>
    internal static KvRange OpenWhereEmpty(KvBytes start, KvBytes end) =>
        new(start.IsEmpty ? KvBytes.Open : start, end.IsEmpty ? KvBytes.Open : end);

    /// <summary>For a delete, which a variable that was never set must not widen.</summary>
    internal void RequireBounds()
    {
        Require(Start, "start", "the start or prefix");
        Require(End, "end", "the end");

        static void Require(KvBytes bound, string name, string what)
        {
            const string Advice = "for an open side use KvRange.From or KvRange.Before, and for all keys KvRange.All";
            if (bound is { IsEmpty: true, IsOpen: false })
            {
                throw bound.IsNull
                    ? new ArgumentNullException(name, $"{what} of a range delete is null; {Advice}")
                    : new ArgumentException($"{what} of a range delete is empty; {Advice}", name);
            }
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
