using System.Globalization;
using System.Net;

namespace Kv.Embedded;

/// <summary>Where the store of one instance is. The client port is followed by the peer and the HTTP port.</summary>
/// <param name="Host">A name or an IP address; IPv6 in brackets.</param>
/// <param name="Port">The client port.</param>
internal sealed record MemberAddress(string Host, int Port)
{
    public const int PortCount = 3;

    public const int PortMax = IPEndPoint.MaxPort - PortCount + 1;

    private const int DefaultPort = 7400;

    public string Client => At(Host, 0);

    public string Peer => At(Host, 1);

    /// <summary>A name may resolve only once its instance runs, so that store listens on all addresses.</summary>
    public string ListenHost => IsName && Host != "localhost" ? "0.0.0.0" : Host;

    public bool IsLoopback =>
        IPAddress.TryParse(Host, out IPAddress? address) ? IPAddress.IsLoopback(address) : Host == "localhost";

    private bool IsName => !IPAddress.TryParse(Host, out _);

    /// <summary>Null = the text is neither a host nor a host with a port.</summary>
    public static MemberAddress? Parse(string text)
    {
        int colon = text.EndsWith(']') ? -1 : text.LastIndexOf(':');
        string host = (colon < 0 ? text : text[..colon]).ToLowerInvariant();
        int port = DefaultPort;
        if (colon >= 0 && !int.TryParse(text[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out port))
        {
            return null;
        }

        bool isHost = Uri.CheckHostName(host) != UriHostNameType.Unknown && host.Contains(':') == host.StartsWith('[');
        return isHost && port is > 0 and <= PortMax ? new MemberAddress(host, port) : null;
    }

    public string At(string host, int offset) => string.Create(CultureInfo.InvariantCulture, $"{host}:{Port + offset}");

    /// <summary>Whether a machine's own name means this member. It may be the first label of the member's.</summary>
    public bool IsNamed(string host) =>
        Host == host || (IsName && Host.StartsWith(host + ".", StringComparison.Ordinal));

    public bool SharesAPortWith(MemberAddress other) =>
        this != other && Host == other.Host && Math.Abs(Port - other.Port) < PortCount;
}
