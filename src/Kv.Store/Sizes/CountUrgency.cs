namespace Kv.Store.Sizes;

/// <summary>Why a range should be counted, in rising order.</summary>
internal enum CountUrgency
{
    /// <summary>Its count still holds.</summary>
    None,

    /// <summary>It has changed, but too little to reach its quota.</summary>
    Routine,

    /// <summary>It has changed much, or at a reached quota.</summary>
    Due,

    /// <summary>It has probably grown enough to reach its quota, or has no count.</summary>
    Urgent,

    /// <summary>At a reached quota, it has no count, or has shrunk so much that writes may resume.</summary>
    Release,
}
