using System.Collections.Concurrent;
using System.Diagnostics;
using Google.Protobuf;
using Kv.Client;
using Kv.Ctl.Playground;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Trace;

namespace Kv.Cluster.Tests.Monitoring;

[Long]
public sealed class TraceExportTests
{
    private readonly ConcurrentQueue<ByteString> _exports = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task WebRequest_IsOneTrace_ThroughClientLeaderAndBothFollowers()
    {
        string url = $"http://127.0.0.1:{FreePorts.Choose(1)[0]}";
        await using TestCluster cluster = TestCluster.Prepare(3, Foreign.Examples.WithApi);
        foreach (LocalStoreProcess store in cluster.Stores)
        {
            bool isFirst = store == cluster.Stores[0];
            string prefix = isFirst ? "OTEL_EXPORTER_OTLP_TRACES" : "OTEL_EXPORTER_OTLP";
            store.Variables[$"{prefix}_ENDPOINT"] = isFirst ? url + "/v1/traces" : url;
            store.Variables[$"{prefix}_PROTOCOL"] = "http/protobuf";
            store.Variables["OTEL_BSP_SCHEDULE_DELAY"] = "100";
        }

        await cluster.FoundAsync(regions: 1);
        await using KvClient kv = await cluster.ConnectAsync();
        await kv.PutAsync("not", "traced", Token);
        using TracerProvider tracing = Sdk.CreateTracerProviderBuilder()
            .AddSource("Microsoft.AspNetCore", "Kv.Client*").SetSampler(new ParentBasedSampler(new AlwaysOffSampler()))
            .AddOtlpExporter(otlp =>
                (otlp.Endpoint, otlp.Protocol) = (new Uri(url + "/v1/traces"), OtlpExportProtocol.HttpProtobuf))
            .Build();
        await using WebApplication app = await StartAsync(url, kv);
        string id = ActivityTraceId.CreateRandom().ToHexString();

        await Tools.RunAsync("curl", "-fs", "-H", $"traceparent: 00-{id}-0123456789abcdef-01", url + "/order");

        const string Leader = "/Microsoft.AspNetCore.Hosting.HttpRequestIn/put/send put/put/";
        string[] stages = ["apply", "follower", "follower", "log_sync", "queue", "replication"];
        await Wait.UntilAsync(() => Task.FromResult(
            stages.All(stage => Paths(id).Count(path => path == Leader + stage) >= stages.Count(one => one == stage))
                ? null
                : string.Join('\n', Paths(id))));
        await Tools.RunAsync(
            "curl", "-fs", "-H", $"traceparent: 00-{id}-0123456789abcdef-01", "--oauth2-bearer", "canary-token", "-X",
            "PUT", "-d", "canary-value", $"http://{cluster.Stores[0].Addresses.Http}/v1/keys/canary-key");
        await Wait.UntilAsync(() => Paths(id).Contains("/http put/put/log_sync"));
        Assert.All(_exports, export => Assert.Equal(-1, export.Span.IndexOf("canary"u8)));
    }

    /// <summary>The length-delimited fields with this number.</summary>
    private static IEnumerable<ByteString> Fields(ByteString message, int number)
    {
        using CodedInputStream input = message.CreateCodedInput();
        while (input.ReadTag() is var tag and not 0)
        {
            if (tag == WireFormat.MakeTag(number, WireFormat.WireType.LengthDelimited))
            {
                yield return input.ReadBytes();
            }
            else
            {
                input.SkipLastField();
            }
        }
    }

    /// <summary>The names from the root down to each span of a trace. The field numbers are OTLP's.</summary>
    private IEnumerable<string> Paths(string trace)
    {
        var spans = _exports.SelectMany(export => Fields(export, 1)).SelectMany(resource => Fields(resource, 2))
            .SelectMany(scope => Fields(scope, 2))
            .Where(span => Convert.ToHexStringLower(Fields(span, 1).Single().Span) == trace)
            .ToDictionary(span => Fields(span, 2).Single());
        string PathOf(ByteString id) => spans.TryGetValue(id, out ByteString? span)
            ? $"{PathOf(Fields(span, 4).Single())}/{Fields(span, 5).Single().ToStringUtf8()}"
            : "";
        return spans.Keys.Select(PathOf);
    }

    /// <summary>The application, which also receives OTLP.</summary>
    private async Task<WebApplication> StartAsync(string url, KvClient kv)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls", url]);
        builder.Logging.ClearProviders();
        WebApplication app = builder.Build();
        app.MapGet("/order", async () => await kv.PutAsync("canary-key", "canary-value"));
        app.MapPost("/v1/traces", async (HttpRequest request) =>
            _exports.Enqueue(await ByteString.FromStreamAsync(request.Body)));
        await app.StartAsync(Token);
        return app;
    }
}
