using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Os;
using static System.FormattableString;
using static Kv.Server.SelfTest.SelfTestException;

namespace Kv.Server.SelfTest;

/// <summary>The checks of the clock and of connections.</summary>
internal static class MachineChecks
{
    private const int WaitCount = 100;
    private const int WaitMs = 2;

    private static readonly TimeSpan NetworkTimeout = TimeSpan.FromMinutes(1);

    public static string CheckClock()
    {
        TimeProvider lease = BootTimeProvider.Instance;
        var parker = new Parker();
        long first = lease.GetTimestamp();
        long reference = TimeProvider.System.GetTimestamp();
        long last = first;
        for (int i = 0; i < WaitCount; i++)
        {
            parker.Park(WaitMs);
            long now = lease.GetTimestamp();
            ThrowUnless(now >= last, "the lease clock has run backwards");
            last = now;
        }

        // The lease clock is read first and last, so a pause of this process only adds to it.
        double referenceMs = TimeProvider.System.GetElapsedTime(reference).TotalMilliseconds;
        double leaseMs = lease.GetElapsedTime(first).TotalMilliseconds;
        ThrowUnless(
            leaseMs >= referenceMs * 0.99, Invariant($"the lease clock counts {leaseMs:0} of {referenceMs:0} ms"));
        return Invariant($"the lease clock is monotonic; a wait of {WaitMs} ms takes {leaseMs / WaitCount:0.0} ms");
    }

    public static async Task<string> CheckRefusalAsync()
    {
        var closed = new IPEndPoint(IPAddress.Loopback, FindFreePorts(1)[0]);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var timeout = new CancellationTokenSource(NetworkTimeout);
        ThisSystem.Sockets.ReportRefusalAtOnce(socket);
        long start = TimeProvider.System.GetTimestamp();
        try
        {
            await socket.ConnectAsync(closed, timeout.Token);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            double ms = TimeProvider.System.GetElapsedTime(start).TotalMilliseconds;
            return Invariant($"a connection to a closed port is refused after {ms:0} ms");
        }

        throw new SelfTestException($"the closed port {closed} has accepted a connection");
    }

    /// <summary>The key goes through PEM, as that of a store does.</summary>
    public static async Task<string> CheckTlsAsync()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        using X509Certificate2 issued = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        using X509Certificate2 certificate = ThisSystem.Sockets.ForTls(
            X509Certificate2.CreateFromPem(issued.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()));
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { issued },
        };

        using var timeout = new CancellationTokenSource(NetworkTimeout);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var calling = new TcpClient();
        await calling.ConnectAsync((IPEndPoint)listener.LocalEndpoint, timeout.Token);
        using TcpClient accepted = await listener.AcceptTcpClientAsync(timeout.Token);
        await using var caller = new SslStream(calling.GetStream());
        await using var callee = new SslStream(accepted.GetStream());
        List<SslApplicationProtocol> http2 = [SslApplicationProtocol.Http2];
        Task[] handshakes =
        [
            callee.AuthenticateAsServerAsync(
                new() { ServerCertificate = certificate, ApplicationProtocols = http2 }, timeout.Token),
            caller.AuthenticateAsClientAsync(
                new() { TargetHost = "localhost", CertificateChainPolicy = trust, ApplicationProtocols = http2 },
                timeout.Token),
        ];

        // The side that fails first has the cause, and the other one would wait for it.
        await await Task.WhenAny(handshakes);
        await Task.WhenAll(handshakes);
        ThrowUnless(caller.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2, "HTTP/2 was not negotiated");
        return $"a handshake with {caller.SslProtocol} and HTTP/2";
    }

    public static int[] FindFreePorts(int count)
    {
        var listeners = new List<TcpListener>();
        for (int i = 0; i < count; i++)
        {
            listeners.Add(new TcpListener(IPAddress.Loopback, 0));
            listeners[i].Start();
        }

        int[] ports = [.. listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        listeners.ForEach(static listener => listener.Dispose());
        return ports;
    }
}
