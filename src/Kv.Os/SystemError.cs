using System.Runtime.InteropServices;

namespace Kv.Os;

/// <summary>A failed system call. Decisions depend on the name, which is the same on every system.</summary>
/// <param name="Name">The POSIX name of the error, such as ENOSPC, or its number if it has none.</param>
/// <param name="Text">The system's own message.</param>
public sealed record SystemError(string Name, string Text)
{
    public const string AlreadyExists = "EEXIST";

    /// <summary>Another process holds the lock, or the call would have to wait.</summary>
    public const string WouldBlock = "EAGAIN";

    public const string BrokenPipe = "EPIPE";

    internal const string Interrupted = "EINTR";

    internal const string NotSupported = "EOPNOTSUPP";

    /// <summary>The error as people search for it: the name first, then the system's words.</summary>
    public override string ToString() => $"{Name} ({Text})";

    internal static SystemError Of(int number, Func<int, string> nameOf) =>
        new(nameOf(number), Marshal.GetPInvokeErrorMessage(number));
}
