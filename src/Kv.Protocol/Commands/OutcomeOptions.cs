namespace Kv.Protocol.Commands;

/// <summary>
/// How a command with an idempotency key records its outcome (<see cref="ProtocolVersion.KeyedOutcomes"/>). The values
/// are added to the command's kind, so an older store stops before it (Apply law).
/// </summary>
[Flags]
public enum OutcomeOptions : byte
{
    None = 0,

    /// <summary>A failed condition leaves no outcome.</summary>
    Tentative = 0x20,

    /// <summary>The outcome gets a row of its own in the engine.</summary>
    Stored = 0x40,
}
