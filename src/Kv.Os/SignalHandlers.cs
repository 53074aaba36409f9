using System.Runtime.InteropServices;

namespace Kv.Os;

/// <summary>Runs an action for each of some signals, in place of their default, until it is disposed.</summary>
internal sealed class SignalHandlers : IDisposable
{
    private readonly PosixSignalRegistration[] _registrations;

    public SignalHandlers(Action handle, params PosixSignal[] signals)
        : this(_ => handle(), signals)
    {
    }

    public SignalHandlers(Action<PosixSignal> handle, params PosixSignal[] signals) => _registrations =
    [
        .. signals.Select(signal => PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            handle(signal);
        })),
    ];

    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations)
        {
            registration.Dispose();
        }
    }
}
