namespace Kv.Recovery;

/// <summary>The kinds of <see cref="RecoveryException"/> that a caller may treat differently.</summary>
internal enum RecoveryCause
{
    /// <summary>The work was not done, or only in part.</summary>
    Failure,

    /// <summary>The request does not fit its target, so repeating it cannot help. Nothing was tried.</summary>
    Invalid,

    /// <summary>A backup is corrupt.</summary>
    Corrupt,
}
