using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Os;

[SupportedOSPlatform("windows")]
internal sealed class WindowsSockets : SocketCalls
{
    /// <summary>SIO_TCP_INITIAL_RTO of mstcpip.h: _WSAIOW(IOC_VENDOR, 17).</summary>
    private const int InitialRetransmissions = unchecked((int)0x9800_0011);

    /// <summary>
    /// TCP_INITIAL_RTO_PARAMETERS: TCP_INITIAL_RTO_UNSPECIFIED_RTT in two bytes,
    /// TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS, and padding.
    /// </summary>
    private static readonly byte[] NoRetransmissions = [0xFF, 0xFF, 0xFE, 0];

    /// <summary>
    /// Windows repeats a refused attempt for 2 s, which is as long as our timeout. An unsafe recovery could then not
    /// tell that a store is off. Callers retry a connection whose first packet was lost.
    /// </summary>
    public override void ReportRefusalAtOnce(Socket socket)
    {
        try
        {
            // Earlier builds read the value as 254 retransmissions.
            if (OperatingSystem.IsWindowsVersionAtLeast(10, 0, 16_299))
            {
                socket.IOControl(InitialRetransmissions, NoRetransmissions, optionOutValue: null);
            }
        }
        catch (SocketException)
        {
            // Refusals stay slow.
        }
    }

    /// <summary>Windows uses only keys that it keeps itself, and not those that .NET has read from PEM.</summary>
    public override X509Certificate2 ForTls(X509Certificate2 certificate)
    {
        using (certificate)
        {
            return ImportedKeys.OfProcess.Import(certificate);
        }
    }
}
