namespace Kv.Recovery;

/// <summary>A backup, restore or standby has failed for a known cause. The message says what to do next.</summary>
internal sealed class RecoveryException(RecoveryCause cause, string message, Exception? inner = null)
    : Exception(message, inner)
{
    public RecoveryCause Cause { get; } = cause;

    public static RecoveryException Failure(string message, Exception? inner = null) =>
        new(RecoveryCause.Failure, message, inner);

    public static RecoveryException Invalid(string message) => new(RecoveryCause.Invalid, message);

    public static RecoveryException Corrupt(string message, Exception? inner = null) =>
        new(RecoveryCause.Corrupt, message, inner);
}
