using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Ctl.Text;

namespace Kv.Ctl.Locking;

/// <summary>
/// Starts and reaps processes with the calls of Linux. The framework's Process class looks for programs in the current
/// directory, passes an ignored SIGPIPE on, and cannot pass arguments that are not UTF-8.
/// </summary>
internal static unsafe partial class Posix
{
    public const int NoSuchFile = 2;
    public const int NotExecutableFormat = 8;

    private const int Interrupted = 4;
    private const int NoHang = 1;
    private const int BrokenPipeSignal = 13;
    private const int SetDescriptorFlags = 2;
    private const int SetProcessName = 15;
    private const int SetChildSubreaper = 36;
    private const short SpawnSetsGroup = 0x02;
    private const short SpawnSetsDefaults = 0x04;
    private const short SpawnSetsMask = 0x08;

    /// <summary>
    /// Starts a program from PATH with the environment that this process was started with. Returns its id, or the
    /// negated error number.
    /// </summary>
    /// <param name="words">The program and its arguments.</param>
    /// <param name="blocked">The signals that it does not receive.</param>
    /// <param name="variable">NAME=VALUE to set in addition.</param>
    /// <param name="group">Its process group; 0 = this one.</param>
    public static int Spawn(
        IEnumerable<string> words, ReadOnlySpan<int> blocked, string? variable = null, int group = 0)
    {
        string? replaced = variable?[..(variable.IndexOf('=', StringComparison.Ordinal) + 1)];
        nint[] arguments = [.. words.Select(ToNative), 0];
        nint[] environment =
        [
            .. ArgumentBytes.Split(File.ReadAllBytes("/proc/self/environ"))
                .Where(one => replaced is null || !one.StartsWith(replaced, StringComparison.Ordinal))
                .Append(variable).OfType<string>().Select(ToNative),
            0,
        ];

        // Larger than posix_spawnattr_t and sigset_t in any C library.
        ulong* attributes = stackalloc ulong[128];
        ulong* signals = stackalloc ulong[16];
        new Span<ulong>(signals, 16).Clear();
        _ = InitAttributes(attributes);
        *signals = MaskOf([BrokenPipeSignal]);
        _ = SetDefaults(attributes, signals);
        *signals = MaskOf(blocked);
        _ = SetMask(attributes, signals);
        _ = SetGroup(attributes, group);
        _ = SetFlags(attributes, (short)(SpawnSetsDefaults | SpawnSetsMask | (group == 0 ? 0 : SpawnSetsGroup)));
        int error = SpawnFromPath(out int id, arguments[0], 0, attributes, arguments, environment);
        Array.ForEach([.. arguments, .. environment], static text => NativeMemory.Free((void*)text));
        return error == 0 ? id : -error;
    }

    /// <summary>Reaps a child that has ended. Returns its id, 0 if all still run, or -1 if there is no child.</summary>
    public static int TryReap(out int status)
    {
        int id = WaitFor(-1, out status, NoHang);
        return id < 0 && Marshal.GetLastPInvokeError() == Interrupted ? 0 : id;
    }

    /// <summary>Makes this process the parent of each descendant whose own parent ends.</summary>
    public static void AdoptOrphans() => _ = Control(SetChildSubreaper, 1, 0, 0, 0);

    public static void Rename(ReadOnlySpan<byte> name)
    {
        fixed (byte* text = name)
        {
            _ = Control(SetProcessName, (nint)text, 0, 0, 0);
        }
    }

    /// <summary>Moves this process into a group of its own, and returns the group that it was in.</summary>
    public static int LeaveGroup()
    {
        int group = GetGroup(0);
        _ = JoinGroup(0, 0);
        return group;
    }

    /// <summary>Two connected sockets, which children inherit.</summary>
    public static (int, int) SocketPair()
    {
        int* ends = stackalloc int[2];
        return CreatePair(1, 1, 0, ends) == 0
            ? (ends[0], ends[1])
            : throw new IOException($"no socket can be created: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    public static void CloseOnExec(int descriptor) => _ = ControlFile(descriptor, SetDescriptorFlags, 1);

    /// <summary>Ends this process by a signal, so that its shell sees the signal as the cause.</summary>
    public static void DieBy(int signal)
    {
        _ = SetHandler(signal, 0);
        _ = Raise(signal);
    }

    /// <summary>Whether a process has been sent a signal that it blocks.</summary>
    public static bool IsPending(int id, int signal) =>
        ProcessTree.Read(id, "status")?.Split('\n').FirstOrDefault(
            static line => line.StartsWith("ShdPnd:", StringComparison.Ordinal)) is { } pending
        && (ulong.Parse(pending.AsSpan(^16), NumberStyles.HexNumber, CultureInfo.InvariantCulture)
            & MaskOf([signal])) != 0;

    [LibraryImport("libc", EntryPoint = "close")]
    public static partial int Close(int descriptor);

    private static ulong MaskOf(ReadOnlySpan<int> signals) =>
        signals.ToArray().Aggregate(0UL, static (mask, signal) => mask | (1UL << (signal - 1)));

    private static nint ToNative(string text)
    {
        byte[] bytes = ArgumentBytes.Encode(text);
        void* native = NativeMemory.AllocZeroed((nuint)bytes.Length + 1);
        bytes.CopyTo(new Span<byte>(native, bytes.Length));
        return (nint)native;
    }

    [LibraryImport("libc", EntryPoint = "posix_spawnp")]
    private static partial int SpawnFromPath(
        out int id, nint file, nint actions, ulong* attributes, nint[] arguments, nint[] environment);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static partial int InitAttributes(ulong* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static partial int SetFlags(ulong* attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setpgroup")]
    private static partial int SetGroup(ulong* attributes, int group);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigdefault")]
    private static partial int SetDefaults(ulong* attributes, ulong* signals);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigmask")]
    private static partial int SetMask(ulong* attributes, ulong* signals);

    [LibraryImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    private static partial int WaitFor(int id, out int status, int options);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int Control(int option, nint first, nint second, nint third, nint fourth);

    [LibraryImport("libc", EntryPoint = "getpgid")]
    private static partial int GetGroup(int id);

    [LibraryImport("libc", EntryPoint = "setpgid")]
    private static partial int JoinGroup(int id, int group);

    [LibraryImport("libc", EntryPoint = "socketpair", SetLastError = true)]
    private static partial int CreatePair(int domain, int type, int protocol, int* ends);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int ControlFile(int descriptor, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "raise")]
    private static partial int Raise(int signal);
}
