using Kv.Os;

namespace Kv.Server.Hosting;

/// <summary>SIGHUP, which the hooks of certificate tools and of logrotate send. It never ends the process.</summary>
internal sealed class ReloadSignal : IDisposable
{
    private readonly IDisposable? _registration;

    public ReloadSignal() => _registration = ThisSystem.Processes.OnReloadRequest(() => Received?.Invoke());

    public event Action? Received;

    public void Dispose() => _registration?.Dispose();
}
