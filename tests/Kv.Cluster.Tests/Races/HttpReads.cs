using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Kv.Cluster.Tests.Races;

/// <summary>The read paths of the HTTP API.</summary>
internal sealed class HttpReads(Connections connections)
{
    public ReadPath[] Paths() =>
    [
        new("HTTP get", GetAsync),
        new("HTTP multi-get", MultiGetAsync),
        new("HTTP scan", target => ScanAsync(target, reverse: false)),
        new("HTTP reverse scan", target => ScanAsync(target, reverse: true)),
    ];

    private async Task<string?> GetAsync(ReadTarget target)
    {
        using HttpResponseMessage response =
            await connections.Http.GetAsync(connections.Url(target.Store, $"keys/{target.Key}"), target.Token);
        return response.StatusCode == HttpStatusCode.NotFound
            ? null
            : await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(target.Token);
    }

    private async Task<string?[]> MultiGetAsync(ReadTarget target)
    {
        using var request = new StringContent(JsonSerializer.Serialize(new { keys = target.Group.Names }));
        using HttpResponseMessage response =
            await connections.Http.PostAsync(connections.Url(target.Store, "multi-get"), request, target.Token);
        string body = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(target.Token);
        return [.. JsonNode.Parse(body)!["rows"]!.AsArray().Select(static row => (string?)row?["value"])];
    }

    private async Task<string?[]> ScanAsync(ReadTarget target, bool reverse)
    {
        string first = $"scan?prefix={target.Group.Start}{(reverse ? "&reverse" : "")}";
        List<(string, string)> rows = [];
        for (string? route = first; route is not null;)
        {
            Uri url = connections.Url(target.Store, route);
            JsonNode page = JsonNode.Parse(await connections.Http.GetStringAsync(url, target.Token))!;
            rows.AddRange(page["rows"]!.AsArray().Select(static row => ((string)row!["key"]!, (string)row["value"]!)));
            route = page["continuation"] is { } next ? $"{first}&continuation={next}" : null;
        }

        return target.Group.ValuesOf(rows, reverse);
    }
}
