namespace Kv.Client;

/// <summary>
/// Thrown when a write took effect but its result is lost: the first response did not arrive, and the result was too
/// large to be remembered for the retry. The previous value cannot be read any more.
/// </summary>
public sealed class KvResultDroppedException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="receipt">The receipt of the write.</param>
    public KvResultDroppedException(string message, WriteReceipt receipt)
        : base(message) => Receipt = receipt;

    /// <summary>Gets the receipt of the write.</summary>
    public WriteReceipt Receipt { get; }

    /// <summary>Gets true: the write took effect.</summary>
    public override bool MaybeApplied => true;
}
