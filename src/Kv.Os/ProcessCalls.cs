using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Kv.Os;

/// <summary>This process and its children. This class has what .NET offers on every system.</summary>
public class ProcessCalls
{
    /// <summary>
    /// Whether a child can be stopped by a signal, and outlive this process. Otherwise it is supervised.
    /// </summary>
    public virtual bool HasSignals => false;

    /// <summary>Whether all descendants of a command can be found and ended, as <c>kvctl lock</c> needs.</summary>
    public virtual bool CanGuardCommands => false;

    /// <summary>Makes the console use UTF-8.</summary>
    public virtual void PrepareConsole()
    {
    }

    /// <summary>Closes each file that this process or one of its libraries creates to other accounts.</summary>
    public virtual void CloseNewFiles()
    {
    }

    /// <summary>Makes timed waits precise to a millisecond, for the rest of the process.</summary>
    public virtual void UsePreciseTimers()
    {
    }

    /// <summary>
    /// Puts the calling thread, and every thread that descends from it, into the batch class: the same share of the
    /// CPU, without preemption on waking. An administrator's own choice of class is left alone.
    /// </summary>
    /// <returns>False if the thread stays in another class, which costs only speed.</returns>
    public virtual bool UseBatchScheduling() => false;

    /// <summary>Raises the niceness of the calling thread alone. A failure costs only latency.</summary>
    public virtual void LowerThreadPriority(int niceness)
    {
    }

    /// <summary>Limits the arenas of the C library's allocator, unless the environment does.</summary>
    public virtual void LimitAllocatorArenas(int count)
    {
    }

    /// <summary>Has the C library return blocks of this size to the system when they are freed.</summary>
    public virtual void ReturnFreedBlocks(int bytesMin)
    {
    }

    /// <summary>Ends the process without waiting for the threads of its libraries.</summary>
    public virtual void ExitNow(int code) => Environment.Exit(code);

    /// <summary>Returns a function that tells whether the present parent process has ended.</summary>
    public virtual Func<bool> WatchParent() => static () => false;

    /// <summary>Handles the requests to stop, such as SIGTERM and Ctrl-C, in place of the default.</summary>
    public virtual IDisposable OnStopRequest(Action stop) =>
        new SignalHandlers(stop, PosixSignal.SIGTERM, PosixSignal.SIGINT);

    /// <summary>Handles SIGHUP, even if the parent ignored it. Null where that is no request to reload.</summary>
    public virtual IDisposable? OnReloadRequest(Action reload) => null;

    /// <summary>The bytes of the command line, each argument ended by a zero; null if they are not known.</summary>
    public virtual byte[]? ReadCommandLine(int processId) => null;

    /// <summary>Opens standard output. A write to it fails once when its reader has gone.</summary>
    public virtual Stream OpenOutput() => Console.OpenStandardOutput();

    /// <summary>Opens standard error, whose writes never fail.</summary>
    public virtual Stream OpenError() => Console.OpenStandardError();

    /// <summary>Whether the process is known to have started without a standard input.</summary>
    public virtual bool IsInputClosed() => false;

    /// <summary>Whether standard output is known to have no reader any more.</summary>
    public virtual bool IsOutputClosed() => false;

    /// <summary>The command that sets a variable in this system's usual shell.</summary>
    public virtual string ExportCommand(string name, string value) => $"export {name}={value}";

    /// <summary>Starts a child that Ctrl-C does not reach, and appends its errors to a file.</summary>
    public virtual Process StartLogged(ProcessStartInfo start, string logPath)
    {
        start.CreateNoWindow = true;
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        Process child = Process.Start(start)!;
        Stream errors = child.StandardError.BaseStream;
        new Thread(() => Append(errors, logPath)) { Name = "kv-child-log", IsBackground = true }.Start();
        return child;
    }

    /// <summary>Asks a child of <see cref="StartLogged"/> to stop: by a signal, or else by closing its input.</summary>
    public virtual void RequestStop(Process child) => child.StandardInput.Close();

    private static void Append(Stream errors, string logPath)
    {
        try
        {
            using var log = new FileStream(
                logPath, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            errors.CopyTo(log);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            // The child keeps running without its log.
        }
    }
}
