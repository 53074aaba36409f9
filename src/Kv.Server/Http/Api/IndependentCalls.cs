using System.Buffers;
using System.Text.Json;
using Google.Protobuf;
using Kv.Server.Routing;
using Call = Kv.Server.Routing.IndependentCall<Kv.Server.Http.Api.ResultLine>;

namespace Kv.Server.Http.Api;

/// <summary>The routes that carry independent calls, whose results are lines of JSON in any order.</summary>
internal static class IndependentCalls
{
    /// <summary>Most lines are shorter, without their values.</summary>
    private const int LineBytes = 128;

    /// <summary>The JSON writer asks for so much free space at a time.</summary>
    private const int WriterBytes = 4 << 10;

    private static readonly string[] OnceFields = ["idempotency_key", "first_sent"];
    private static readonly string[] KeyFields = ["op", "key", "key_encoding"];
    private static readonly string[] WriteFields = [.. KeyFields, "if", .. OnceFields];
    private static readonly string[] ValueFields = [.. WriteFields, "value", "value_encoding", RawValues.Field];
    private static readonly string[] JobFields = ["op", "job"];

    /// <summary>The fields of each op of a batch.</summary>
    private static readonly Dictionary<string, string[]> BatchFields = new()
    {
        ["get"] = [.. KeyFields, "exists_only", "max_staleness_ms"],
        ["put"] = [.. ValueFields, "ttl_ms", "keep_ttl"],
        ["get_and_put"] = ValueFields,
        ["append"] = ValueFields,
        ["delete"] = WriteFields,
        ["add"] = [.. WriteFields, "by", "ttl_ms"],
        ["touch"] = [.. WriteFields, "ttl_ms"],
        ["sequence"] = [.. WriteFields, "count"],
        ["reset_sequence"] = [.. WriteFields, "to"],
        ["enqueue"] = [.. JobRoutes.EnqueueFields, .. OnceFields, RawValues.Field],
        ["claim"] = [.. JobFields, "alone"],
        ["complete"] = JobFields,
        ["fail"] = [.. JobFields, "error"],
        ["expire"] = JobFields,
        ["release"] = JobFields,
        ["postpone"] = JobFields,
    };

    /// <summary>The same for the ops that pass an overloaded store.</summary>
    private static readonly Dictionary<string, string[]> RenewalFields = new()
    {
        ["renew_lock"] = ["op", .. LockRoutes.HolderFields, "ttl_ms"],
        ["unlock"] = ["op", .. LockRoutes.HolderFields, .. OnceFields],
        ["renew_job"] = JobFields,
    };

    public static Task RunBatchAsync(ApiRequest request) => RunAsync(request, BatchFields);

    public static Task RunRenewalsAsync(ApiRequest request) => RunAsync(request, RenewalFields);

    private static async Task RunAsync(ApiRequest request, Dictionary<string, string[]> fieldsByOp)
    {
        (JsonFields body, RawValues values) = await request.PackedJsonAsync("calls");

        // One more than the limit makes it fail.
        Call[] calls =
        [
            .. body.List("calls").Take(MultiplexedCalls.CallsMax + 1)
                .Select((call, index) => Parse(call, values.TakeFor(call), $"calls[{index}]", fieldsByOp, request)),
        ];
        if (calls.Length <= MultiplexedCalls.CallsMax)
        {
            values.RequireAllTaken();
        }

        var batch = new MultiplexedCalls<ResultLine>(
            request.Router, request.Http, "http", request.Call.TimeoutMs, request.Http.RequestAborted)
        {
            IsUrgent = fieldsByOp == RenewalFields,
        };
        await batch.RunAsync(calls, ready =>
        {
            ReadOnlyMemory<byte> lines = ToLines(ready);
            string type = request.IsPacked ? ResultLine.PackedMediaType : ResponseLines.MediaType;

            // A response with a length is one packet, and needs no end of its own.
            return ready.Count == calls.Length
                ? request.Http.BetweenHeartbeatsAsync(() => request.Http.RespondAsync(lines, type))
                : request.Http.WriteLinesAsync(lines);
        });
    }

    /// <summary>A malformed call fails by itself, since the others may be those of other callers.</summary>
    private static Call Parse(
        JsonElement element, ByteString? raw, string place, Dictionary<string, string[]> fieldsByOp, ApiRequest request)
    {
        try
        {
            (string op, JsonFields fields) = JsonFields.OfOperation(element, place, fieldsByOp);
            return ToCall(op, fields.WithRawValue(raw), request);
        }
        catch (Exception cause) when (GatewayException.From(cause) is { } failure)
        {
            return new Call("other", _ => ValueTask.FromException<(ResultLine, long)>(failure));
        }
    }

    private static Call ToCall(string op, JsonFields fields, ApiRequest request)
    {
        fields.RequireNotNull("idempotency_key");
        Call call = op switch
        {
            "get" => KeyCalls.ToGet(fields, request.IsPacked),
            "enqueue" => KeyCalls.ToWrite([JobRoutes.ToPut(fields)]),
            "renew_lock" or "unlock" => LockRoutes.ToCall(op, fields),
            "claim" or "complete" or "fail" or "expire" or "release" or "postpone" or "renew_job" =>
                JobRoutes.ToCall(op, fields, request.Router.JobSearches),
            _ => KeyCalls.ToWrite(op, fields),
        };
        return op == "get" ? call : call with
        {
            IdempotencyKey = fields.Text("idempotency_key") is var key and not ""
                ? key
                : throw fields.Error("idempotency_key is empty"),
            FirstSent = fields.Number("first_sent", 1) is { } sentMs ? $"{sentMs}" : null,
        };
    }

    private static ReadOnlyMemory<byte> ToLines(List<CallResult<ResultLine>> results)
    {
        var lines = new ArrayBufferWriter<byte>((int)results.Sum(static one => one.Bytes + LineBytes) + WriterBytes);
        using Utf8JsonWriter json = ApiJson.NewWriter(lines);
        foreach (CallResult<ResultLine> result in results)
        {
            json.WriteStartObject();
            json.WriteNumber("index"u8, result.Index);
            (result.Result ?? LineOf(result.Failure!)).Finish(json, lines);
        }

        return lines.WrittenMemory;
    }

    private static ResultLine LineOf(GatewayException failure) =>
        new(json => json.WriteObject("problem", ApiJson.Problem(failure)));
}
