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
        if (whyNotServing == Readiness.Starting)
        {
            return;
        }

        try
        {
            Notifier.Notify(new ServiceState($"READY=1\nSTATUS={whyNotServing?.ReplaceLineEndings(" ") ?? "serving"}"));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            // The socket was inherited from another service.
        }
    }

    private static SystemdNotifier Notifier { get; } = new();
}
