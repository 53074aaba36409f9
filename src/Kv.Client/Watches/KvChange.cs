using System.Text;

namespace Kv.Client;

/// <summary>The kind of a <see cref="KvChange"/>.</summary>
public enum KvChangeKind
{
    /// <summary>The key has a new value.</summary>
    Put,

    /// <summary>The key was deleted, or has expired.</summary>
    Delete,

    /// <summary>All keys of the range were deleted.</summary>
    RangeDeleted,

    /// <summary>Drop all keys of the range. The puts that follow in the same batch replace them.</summary>
    Reset,
}

/// <summary>One change that a watch delivers.</summary>
public sealed class KvChange
{
    /// <summary>Gets what has happened.</summary>
    public KvChangeKind Kind { get; init; }

    /// <summary>Gets the key of a put or a delete.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>Gets the value of a put.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>Gets the keys of a range delete or a reset.</summary>
    public KvRange Range { get; init; }

    /// <summary>Gets the revision of the write, which orders the changes of one key; 0 for a reset.</summary>
    public ulong Revision { get; init; }

    /// <summary>Gets the key as UTF-8 text.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>Gets the value as UTF-8 text.</summary>
    public string ValueText => Encoding.UTF8.GetString(Value.Span);
}
