using System.Collections.Frozen;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Dashboard;

/// <summary>The dashboard's embedded files, and the JSON that they fetch. Neither is a stable API.</summary>
internal sealed class DashboardPages(ClusterReader cluster, SizesReader sizes)
{
    private const string Root = "/dashboard/";
    private const string ClusterPath = Root + "cluster.json";
    private const string RegionPath = Root + "region.json";
    private const string HistoryPath = Root + "history.json";
    private const string SizesPath = Root + "sizes.json";

    /// <summary>The browser loads nothing from other sites, and refuses to parse any string as markup.</summary>
    private const string Policy = "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'";

    private static readonly FrozenSet<string> Files = [.. typeof(DashboardPages).Assembly.GetManifestResourceNames()];

    public static bool Serves(HttpRequest request) => request.Path.Value switch
    {
        "/" => request.Headers.Accept.ToString().Contains("text/html", StringComparison.Ordinal),
        "/dashboard" or Root or ClusterPath or RegionPath or HistoryPath or SizesPath => true,
        var path => Files.Contains(path ?? ""),
    };

    public async Task HandleAsync(HttpContext http)
    {
        string path = http.Request.Path.Value is Root ? Root + "index.html" : http.Request.Path.Value!;
        HttpResponse response = http.Response;
        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.CacheControl = "no-store";
        response.ContentType = Path.GetExtension(path) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            _ => "application/json",
        };
        if (path == ClusterPath)
        {
            await response.Body.WriteAsync((await cluster.ReadAsync()).Json, http.RequestAborted);
        }
        else if (path == HistoryPath)
        {
            await response.Body.WriteAsync(await cluster.ReadHistoryAsync(), http.RequestAborted);
        }
        else if (path == SizesPath)
        {
            SizesPage page = await sizes.ReadAsync(Admission.PortCall.Of(http).User).WaitAsync(http.RequestAborted);
            await JsonSerializer.SerializeAsync(
                response.Body, page, DashboardJson.Default.SizesPage, http.RequestAborted);
        }
        else if (path == RegionPath)
        {
            await WriteRegionAsync(http);
        }
        else if (Files.Contains(path))
        {
            await using Stream file = typeof(DashboardPages).Assembly.GetManifestResourceStream(path)!;
            await file.CopyToAsync(response.Body, http.RequestAborted);
        }
        else
        {
            // Relative, so that it works behind a proxy that adds a prefix.
            response.Redirect("dashboard/");
        }
    }

    /// <summary>Takes <c>id</c>, or <c>key</c> in hexadecimal. Writes null if there is no such region.</summary>
    private async Task WriteRegionAsync(HttpContext http)
    {
        string? hex = http.Request.Query["key"];
        byte[]? key = hex is not null && hex.Length % 2 == 0 && hex.All(char.IsAsciiHexDigit)
            ? Protocol.KeySpace.ToInternal(Convert.FromHexString(hex))
            : null;
        bool hasId = ulong.TryParse(http.Request.Query["id"], CultureInfo.InvariantCulture, out ulong id);
        RegionDetail? detail = await cluster.ReadRegionAsync(
            region => hasId ? region.Id.Value == id : key is not null && region.Contains(key));
        await JsonSerializer.SerializeAsync(
            http.Response.Body, detail!, DashboardJson.Default.RegionDetail, http.RequestAborted);
    }
}
