using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Kv.Os;

/// <summary>What Linux and macOS do alike. The numbers are those of both systems' headers.</summary>
internal class UnixProcesses : ProcessCalls
{
    private const int Input = 0;
    private const int Output = 1;
    private const int Error = 2;
    private const int NoDescriptor = -1;

    private const int GetDescriptorFlags = 1;

    private const short PollWritable = 0x4;
    private const short PollError = 0x8;
    private const short PollHungUp = 0x10;

    private const int HangUp = 1;
    private const nint Ignored = 1;
    private const int SignalActionWordsMax = 32;

    // The shell becomes the program, or setsid which becomes the program: the process id stays the same. macOS has no
    // setsid, so Ctrl-C reaches the child there too.
    private const string Script =
        """
        exec </dev/null >>"$0" 2>&1
        if command -v setsid >/dev/null 2>&1; then exec setsid "$@"; fi
        exec "$@"
        """;

    /// <summary>A stricter mask stays. Only setting the mask shows what it was.</summary>
    public override void CloseNewFiles()
    {
        const uint OthersAndGroupWrite = 0b000_010_111;
        _ = Libc.SetCreationMask(Libc.SetCreationMask(OthersAndGroupWrite) | OthersAndGroupWrite);
    }

    public override bool HasSignals => true;

    public override void ExitNow(int code) => Libc.Exit(code);

    public override Func<bool> WatchParent()
    {
        int parent = Libc.GetParentProcessId();
        return () => Libc.GetParentProcessId() != parent;
    }

    public override IDisposable OnReloadRequest(Action reload)
    {
        // .NET does not handle a signal that the parent has ignored, as nohup does. Until the registration, the default
        // action would end the process, so a function without effect becomes the handler.
        Span<nint> action = stackalloc nint[SignalActionWordsMax];
        if (Libc.SignalAction(HangUp, newAction: 0, action) == 0 && action[0] == Ignored)
        {
            _ = Libc.SetSignalHandler(HangUp, NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "getpid"));
        }

        return new SignalHandlers(reload, PosixSignal.SIGHUP);
    }

    public override Stream OpenOutput() => OpenStandard(Output);

    public override Stream OpenError() => OpenStandard(Error);

    public override bool IsInputClosed() => !IsInherited(Input);

    public override bool IsOutputClosed()
    {
        var output = new Libc.PollRequest { Descriptor = Output, Events = PollWritable };
        return Libc.Poll(ref output, 1, timeoutMs: 0) > 0 && (output.Found & (PollError | PollHungUp)) != 0;
    }

    public override Process StartLogged(ProcessStartInfo start, string logPath)
    {
        string[] arguments = ["-c", Script, logPath, start.FileName, .. start.ArgumentList];
        start.FileName = "/bin/sh";
        start.ArgumentList.Clear();
        foreach (string argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        return Process.Start(start)!;
    }

    public override void RequestStop(Process child) => UnixSignal.Send(child.Id, UnixSignal.Terminate);

    /// <summary>
    /// The runtime's own files take the number of a standard stream that was closed. Unlike an inherited descriptor,
    /// they have the flag FD_CLOEXEC.
    /// </summary>
    private static bool IsInherited(int descriptor) => Libc.Control(descriptor, GetDescriptorFlags) == 0;

    private static StandardStream OpenStandard(int descriptor)
    {
        int target = IsInherited(descriptor) ? descriptor : NoDescriptor;
        return new(descriptor == Output, (bytes, out count) =>
        {
            count = (int)Libc.Write(target, bytes, (nuint)bytes.Length);
            return Libc.Check(count);
        });
    }
}
