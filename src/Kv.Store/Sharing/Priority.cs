namespace Kv.Store.Sharing;

/// <summary>How far a request may fill a pool. Each value is that level, in eighths of the pool's limit.</summary>
public enum Priority
{
    /// <summary>A part of a body. Parts fill so little that one of their bodies can always be completed.</summary>
    Partial = 2,

    Normal = 8,

    /// <summary>A small request, which passes when large ones wait.</summary>
    Small = 9,

    /// <summary>Administration, and what keeps a lock, a view or a transaction alive.</summary>
    Urgent = 10,
}
