using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// Options of a scan. The range is <see cref="Start"/> (inclusive) to <see cref="End"/> (exclusive) in both directions,
/// and <see cref="Prefix"/> narrows it. Bounds are bytes or text, and must not change while the scan runs.
/// </summary>
public sealed record ScanOptions
{
    /// <summary>Gets the first key, inclusive; empty or null = no lower bound.</summary>
    public KvBytes Start { get; init; }

    /// <summary>Gets the end key, exclusive; empty or null = no upper bound.</summary>
    public KvBytes End { get; init; }

    /// <summary>Gets the prefix of the keys to return; empty or null = all keys.</summary>
    public KvBytes Prefix { get; init; }

    /// <summary>Gets the maximum number of rows, 0 or more; null = no limit.</summary>
    public long? Limit { get; init; }

    /// <summary>Gets whether the scan runs in descending key order.</summary>
    public bool Reverse { get; init; }

    /// <summary>Gets whether the scan omits values.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Gets how each page achieves linearizability. The scan as a whole is not a snapshot.</summary>
    public KvReadMode Mode { get; init; }

    /// <summary>
    /// Gets the maximum number of rows per page; 0 = as many as fit. With a maximum, each page is read after the one
    /// before it. Without one, a distant client reads several pages at once.
    /// </summary>
    public int PageRowsMax { get; init; }

    /// <summary>
    /// Gets the delimiter of levels, such as "/"; empty or null = none. All keys that are equal up to their first
    /// delimiter after <see cref="Prefix"/> give one row, whose key ends with that delimiter and whose revision is 0.
    /// The other keys of such a level are not read. The scan has to run forwards.
    /// </summary>
    public KvBytes Delimiter { get; init; }

    /// <summary>Creates the options for all keys that begin with a prefix.</summary>
    /// <param name="prefix">The key prefix.</param>
    /// <returns>The options.</returns>
    public static ScanOptions ForPrefix(string prefix) => new() { Prefix = TextBytes.Of(prefix, nameof(prefix)) };

    /// <summary>Creates the options for a key range.</summary>
    /// <param name="start">The first key, inclusive; null = no lower bound.</param>
    /// <param name="end">The end key, exclusive; null = no upper bound.</param>
    /// <returns>The options.</returns>
    public static ScanOptions ForRange(string? start, string? end) => new() { Start = start, End = end };
}
