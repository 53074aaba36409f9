// Owns the reading of values that people write: sizes, times, addresses. Every refusal says what is allowed.
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Kv.Base;
using Kv.Placement;

namespace Kv.Server.Options;

internal static class SettingText
{
    public static long Bytes(string text, long min, long max) =>
        InRange(UnitText.Bytes(text), min, max, "bytes, or with KiB, MiB, GiB");

    public static long Ms(string text, long min, long max) =>
        InRange(UnitText.Milliseconds(text, bareUnit: "ms"), min, max, "milliseconds, or with ms, s, min, h, d");

    public static long Count(string text, long min, long max) =>
        InRange(WholeNumber.Parse(text), min, max, "a whole number");

    /// <summary>A number for a setting of placement.</summary>
    public static long Of(PlacementSetting setting, string text) => setting.Unit switch
    {
        SettingUnit.Bytes => Bytes(text, setting.Min, setting.Max),
        SettingUnit.Ms => Ms(text, setting.Min, setting.Max),
        _ => Count(text, setting.Min, setting.Max),
    };

    public static bool Flag(string text) => OneOf(text, "true", "false") == "true";

    /// <summary>Returns the choice as it is spelled in <paramref name="allowed"/>.</summary>
    public static string OneOf(string text, params string[] allowed) =>
        Array.Find(allowed, choice => choice.Equals(text.Trim(), StringComparison.OrdinalIgnoreCase))
        ?? throw new FormatException(string.Join(" or ", allowed));

    /// <summary>An address to listen on: an IP address, or localhost, and a port from 1 to 65535.</summary>
    public static IPEndPoint Listen(string text)
    {
        const string Allowed = "address:port with an IP address or localhost and a port from 1 to 65535";
        string? normal = Placement.PeerAddress.Normalise(text);
        if (normal is null)
        {
            throw new FormatException(Allowed);
        }

        int colon = normal.LastIndexOf(':');
        string host = normal[..colon].Trim('[', ']');
        int port = int.Parse(normal.AsSpan(colon + 1), CultureInfo.InvariantCulture);
        IPAddress? address = host == "localhost" ? IPAddress.Loopback : null;
        if (address is null && !IPAddress.TryParse(host, out address))
        {
            throw new FormatException(Allowed);
        }

        return new IPEndPoint(address, port);
    }

    /// <summary>An address others call: any host name and a port.</summary>
    public static string Address(string text) =>
        Placement.PeerAddress.Normalise(text) ?? throw new FormatException("host:port with a port from 1 to 65535");

    public static string Format(IPEndPoint point) => point.AddressFamily == AddressFamily.InterNetworkV6
        ? string.Create(CultureInfo.InvariantCulture, $"[{point.Address}]:{point.Port}")
        : string.Create(CultureInfo.InvariantCulture, $"{point.Address}:{point.Port}");

    private static long InRange(long? number, long min, long max, string what) => number >= min && number <= max
        ? number.Value
        : throw new FormatException(string.Create(CultureInfo.InvariantCulture, $"{what}, from {min} to {max}"));
}
