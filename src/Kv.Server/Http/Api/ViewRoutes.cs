using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.Watching;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>The routes that open and end a view. Scans and multi-gets read it.</summary>
internal static class ViewRoutes
{
    public static async Task OpenAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync([.. JsonRanges.Fields, "pause_ms", "age_ms"]);
        long pauseMs = body.Number("pause_ms", 1) ?? (long)KvViewOptions.Default.PauseMax.TotalMilliseconds;
        long ageMs = body.Number("age_ms", 1_000) ?? (long)KvViewOptions.Default.AgeMax.TotalMilliseconds;
        if (pauseMs > ViewOpener.PauseMsMax || ageMs / 1_000 > ViewOpener.AgeSecondsMax)
        {
            throw body.Error($"pause_ms is at most {ViewOpener.PauseMsMax}, and age_ms at most 7 days");
        }

        IReadOnlyList<ViewPart> parts =
            await RoutedView.OpenAsync(request.Call, RangeOf(body), (int)pauseMs, (int)(ageMs / 1_000));
        await request.Http.RespondAsync(json =>
        {
            json.WriteString("view", ViewHandle.Write(parts));
            json.WriteString("cursor", ViewReader.CursorOf(parts).ToString());
        });
    }

    public static RoutedView ViewOf(ApiRequest request, string handle) => new(request.Call, ViewHandle.Parse(handle));

    public static Task KeepAsync(ApiRequest request) => TellAsync(request, keeps: true);

    public static Task CloseAsync(ApiRequest request) => TellAsync(request, keeps: false);

    private static async Task TellAsync(ApiRequest request, bool keeps)
    {
        JsonFields body = await request.JsonAsync("view");
        await ViewOf(request, body.RequiredText("view")).TellAsync(keeps);
        await request.Http.RespondEmptyAsync();
    }

    private static KeyInterval RangeOf(JsonFields body)
    {
        KvRange range = JsonRanges.Read(body);
        return KeyInterval.Of(range.Start.Span, range.End.Span);
    }
}
