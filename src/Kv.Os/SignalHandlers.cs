using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace Kv.Os;

/// <summary>Runs an action for each of some signals, in place of their default, until it is disposed.</summary>
internal sealed class SignalHandlers : IDisposable
{
    // Registrations last as long as the process, which makes only a few. Windows holds a lock while a handler runs, so
    // removing one would wait for a handler that itself waits for the exit.
    private static readonly ConcurrentBag<PosixSignalRegistration> Registrations = [];

    private volatile bool _isDisposed;

    public SignalHandlers(Action handle, params PosixSignal[] signals)
        : this(_ => handle(), signals)
    {
    }

    public SignalHandlers(Action<PosixSignal> handle, params PosixSignal[] signals)
    {
        foreach (PosixSignal signal in signals)
        {
            Registrations.Add(PosixSignalRegistration.Create(signal, context =>
            {
                if (!_isDisposed)
                {
                    context.Cancel = true;
                    handle(signal);
                }
            }));
        }
    }

    public void Dispose() => _isDisposed = true;
}
