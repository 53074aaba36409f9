namespace Kv.Protocol.Commands;

/// <summary>How a command records its outcome. The values are added to the command's kind.</summary>
[Flags]
public enum OutcomeOptions : byte
{
    None = 0,

    /// <summary>Nobody retries the command, so it leaves no outcome.</summary>
    Omitted = 0x08,

    /// <summary>The command is its whole write, so its outcome holds for any key and keeps none.</summary>
    Keyless = 0x10,

    /// <summary>A failed condition leaves no outcome.</summary>
    Tentative = 0x20,

    /// <summary>The outcome of an idempotency key gets a row of its own in the engine.</summary>
    Stored = 0x40,

    All = Omitted | Keyless | Tentative | Stored,
}
