using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Kv.Os;

internal sealed unsafe class WindowsProcesses : ProcessCalls
{
    public override void PrepareConsole()
    {
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        try
        {
            // The code page belongs to the console, which outlives this process.
            Encoding before = Console.OutputEncoding;
            Console.OutputEncoding = utf8;
            AppDomain.CurrentDomain.ProcessExit += (_, _) => RestoreCodePage(before);
        }
        catch (IOException)
        {
            // The process has no console.
            Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), utf8) { AutoFlush = true });
            Console.SetError(new StreamWriter(Console.OpenStandardError(), utf8) { AutoFlush = true });
        }
    }

    /// <summary>Otherwise a wait of 2 ms lasts 15.6 ms.</summary>
    public override void UsePreciseTimers() => _ = Win32.TimeBeginPeriod(1);

    public override void ExitNow(int code)
    {
        ImportedKeys.OfProcess.DeleteAll();
        _ = Win32.TerminateProcess(Win32.CurrentProcess, code);
    }

    public override Func<bool> WatchParent()
    {
        _ = Win32.NtQueryInformationProcess(
            Win32.CurrentProcess, Win32.ProcessBasicInformation, out Win32.ProcessInformation information,
            sizeof(Win32.ProcessInformation), out _);
        try
        {
            // An open handle keeps the id from being reused.
            var parent = Process.GetProcessById((int)information.ParentProcessId);
            _ = parent.SafeHandle;
            return () => parent.HasExited;
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or Win32Exception)
        {
            return static () => true;
        }
    }

    /// <summary>
    /// .NET reports Ctrl-Break as SIGQUIT, the closing of the console as SIGHUP, and a shutdown as SIGTERM. After the
    /// last two, Windows ends the process as soon as the handler returns ("HandlerRoutine callback function").
    /// </summary>
    public override IDisposable OnStopRequest(Action stop) => new SignalHandlers(
        signal =>
        {
            stop();
            if (signal is PosixSignal.SIGHUP or PosixSignal.SIGTERM)
            {
                Thread.Sleep(Timeout.Infinite);
            }
        },
        PosixSignal.SIGINT, PosixSignal.SIGQUIT, PosixSignal.SIGHUP, PosixSignal.SIGTERM);

    public override Stream OpenOutput() => OpenStandard(Win32.StandardOutput);

    public override Stream OpenError() => OpenStandard(Win32.StandardError);

    public override string ExportCommand(string name, string value) => $"$env:{name} = '{value}'";

    private static void RestoreCodePage(Encoding before)
    {
        try
        {
            Console.OutputEncoding = before;
        }
        catch (IOException)
        {
            // The console has closed.
        }
    }

    private static StandardStream OpenStandard(int which)
    {
        var handle = new SafeFileHandle(Win32.GetStdHandle(which), ownsHandle: false);
        return new StandardStream(
            which == Win32.StandardOutput,
            (bytes, out count) => Win32.Check(Win32.WriteFile(handle, bytes, bytes.Length, out count, at: null)));
    }
}
