namespace Kv.Store.Sizes;

/// <summary>Why a range should be counted, in rising order.</summary>
internal enum CountUrgency
{
    /// <summary>Its count still holds.</summary>
    None,

    /// <summary>It has changed, but too little to reach its quota.</summary>
    Routine,

    /// <summary>It has changed enough to matter for its quota, or at a reached one.</summary>
    Due,

    /// <summary>It has no count.</summary>
    First,

    /// <summary>It has shrunk so much that writes may resume.</summary>
    Release,
}
