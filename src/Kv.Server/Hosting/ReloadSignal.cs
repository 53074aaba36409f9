using System.Runtime.InteropServices;

namespace Kv.Server.Hosting;

/// <summary>SIGHUP, which the hooks of certificate tools and of logrotate send. It never ends the process.</summary>
internal sealed class ReloadSignal : IDisposable
{
    private readonly PosixSignalRegistration _registration;

    public ReloadSignal() => _registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
    {
        context.Cancel = true;
        Received?.Invoke();
    });

    public event Action? Received;

    public void Dispose() => _registration.Dispose();
}
