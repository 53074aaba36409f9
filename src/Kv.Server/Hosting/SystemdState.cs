using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;

namespace Kv.Server.Hosting;

/// <summary>Tells systemd about the store's state.</summary>
internal static class SystemdState
{
    /// <summary>
    /// A store that waits for its bootstrap or for a quorum counts as started: the others are started after it.
    /// </summary>
    public static void Report(string? whyNotServing)
    {
        if (whyNotServing != Readiness.Starting)
        {
            Notify($"READY=1\nSTATUS={whyNotServing?.ReplaceLineEndings(" ") ?? "serving"}");
        }
    }

    /// <summary>Without this, systemd kills a store that still waits for its quorum after TimeoutStopSec.</summary>
    public static void ExtendStop() =>
        Notify("EXTEND_TIMEOUT_USEC=90000000\nSTATUS=stopping when its regions keep their quorum without it");

    private static void Notify(string state)
    {
        try
        {
            Notifier.Notify(new ServiceState(state));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            // The socket was inherited from another service.
        }
    }

    private static SystemdNotifier Notifier { get; } = new();
}
