namespace Kv.Client;

/// <summary>The outcome of one part of a batch.</summary>
public enum BatchPartOutcome
{
    /// <summary>The part has not taken effect and never will.</summary>
    NotApplied = 0,

    /// <summary>The part took effect, all of its mutations together.</summary>
    Applied = 1,

    /// <summary>The part may have taken effect, or may still; if so, all of its mutations together.</summary>
    Undetermined = 2,

    /// <summary>
    /// A condition failed, so the part has not taken effect and never will. This is a result, not an error.
    /// </summary>
    ConditionFailed = 3,
}
