using System.Text;

namespace Kv.Client;

/// <summary>One row of a scan. The caller may keep its bytes.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value; empty in a keys-only scan.</param>
/// <param name="Revision">The revision of the key's last write.</param>
public readonly record struct KeyValueEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, ulong Revision)
{
    /// <summary>Gets the key's remaining TTL at the time of the read; null if the key does not expire.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Gets the key as UTF-8 text. Invalid bytes become U+FFFD.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>Gets the value as UTF-8 text. Invalid bytes become U+FFFD.</summary>
    public string ValueText => Encoding.UTF8.GetString(Value.Span);
}
