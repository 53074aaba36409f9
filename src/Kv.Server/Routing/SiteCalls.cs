// Owns what a gRPC or HTTP call says about sites, and what a site that is no primary does with its connection (Site
// law).
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Routing;

internal static class SiteCalls
{
    private const string AnySiteHeader = "Kv-Any-Site";

    /// <summary>Whether a standby, a former primary or a detached copy may serve the call.</summary>
    /// <exception cref="GatewayException">The header is neither true nor false.</exception>
    public static bool AsksForAnySite(HttpContext http)
    {
        string? text = http.Request.Headers[AnySiteHeader];
        if (text is null)
        {
            return false;
        }

        return bool.TryParse(text, out bool isAsked)
            ? isAsked
            : throw GatewayException.Invalid($"the header {AnySiteHeader} is true or false");
    }

    /// <summary>
    /// Closes the connection once its calls have ended, since a load balancer chooses a site only for a new one.
    /// </summary>
    public static void ReleaseConnection(HttpContext http)
    {
        http.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
    }
}
