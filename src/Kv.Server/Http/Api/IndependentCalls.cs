using System.Buffers;
using System.Text.Json;
using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>The route of a batch: calls of one key each, whose results are lines of JSON in any order.</summary>
internal static class IndependentCalls
{
    private static readonly string[] KeyFields = ["op", "key", "key_encoding"];
    private static readonly string[] WriteFields = [.. KeyFields, "if", "idempotency_key", "first_sent"];
    private static readonly string[] ValueFields = [.. WriteFields, "value", "value_encoding"];

    /// <summary>The fields of each op.</summary>
    private static readonly Dictionary<string, string[]> Fields = new()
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
    };

    private static readonly string[] AllFields = [.. Fields.Values.SelectMany(static names => names).Distinct()];

    public static async Task RunAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync("calls");

        // One more than the limit makes it fail.
        MultiplexedCall[] calls = [.. body.List("calls").Take(MultiplexedCalls.CallsMax + 1).Select(ToCall)];
        request.Http.Response.ContentType = "application/x-ndjson";
        request.Http.Response.Headers["X-Accel-Buffering"] = "no";
        var batch = new MultiplexedCalls(
            request.Router, request.Http, "http", request.Call.TimeoutMs, request.Http.RequestAborted);
        await batch.RunAsync(calls, async ready =>
        {
            var lines = new ArrayBufferWriter<byte>();
            ready.ForEach(result => ApiJson.Write(lines, json => Write(json, calls[result.Index], result)));
            await request.Http.Response.Body.WriteAsync(lines.WrittenMemory, CancellationToken.None);
        });
    }

    private static MultiplexedCall ToCall(JsonElement element, int index)
    {
        var any = new JsonFields(element, $"calls[{index}]", AllFields);
        string op = any.Text("op") ?? "";
        var call = new JsonFields(
            element, $"calls[{index}]",
            Fields.GetValueOrDefault(op) ?? throw any.Error($"op must be one of {string.Join(", ", Fields.Keys)}"));
        ByteString key = call.Bytes("key") ?? throw call.Error("key is missing");
        if (op == "get")
        {
            long? staleness = call.Number("max_staleness_ms", 0);
            var get = new GetRequest { Key = key, ExistsOnly = call.Flag("exists_only") };
            get.Mode = staleness is null ? default : ReadMode.ReadIndex;
            get.MaxStalenessMs = uint.CreateSaturating(staleness ?? 0);
            return new MultiplexedCall { Get = get };
        }

        return new MultiplexedCall
        {
            Write = new WriteRequest { Mutations = { ToMutations(op, key, call) } },
            IdempotencyKey = call.Text("idempotency_key") switch
            {
                "" => throw call.Error("idempotency_key is empty"),
                var text => text ?? "",
            },
            FirstSent = $"{call.Number("first_sent", 1)}",
        };
    }

    /// <summary>The write comes last.</summary>
    private static Mutation[] ToMutations(string op, ByteString key, JsonFields call)
    {
        call.RequireNotNull("if", "idempotency_key");
        Expectation? expected =
            call.Object("if", JsonConditions.Fields) is { } condition ? JsonConditions.Read(condition) : null;
        ulong ttlMs = (ulong)(call.Number("ttl_ms", 1) ?? 0);
        Mutation write = op switch
        {
            "put" when call.Flag("keep_ttl") => WithValue(MutationKind.PutKeepingTtl),
            "put" => WithValue(ttlMs > 0 ? MutationKind.PutExpiring : MutationKind.Put),
            "get_and_put" => WithValue(MutationKind.GetAndPut),
            "append" => WithValue(MutationKind.Append),
            "add" => new() { Kind = MutationKind.Add, Number = call.Number("by", long.MinValue) ?? 1 },
            "sequence" => new() { Kind = MutationKind.Sequence, Number = call.Number("count", 0) ?? 1 },
            "reset_sequence" => new()
            {
                Kind = MutationKind.SequenceReset,
                Number = call.Number("to", 0) ?? throw call.Error("'to' is missing"),
            },
            "touch" => expected is { Absent: false } && ttlMs > 0
                ? new() { Kind = MutationKind.Touch, Expected = expected }
                : throw call.Error("a touch needs ttl_ms, and an 'if' with revision or value"),
            _ => new() { Kind = MutationKind.Delete },
        };
        (write.Key, write.TtlMs) = (key, ttlMs);
        return expected is null || write.Expected is not null
            ? [write]
            : [new Mutation { Kind = MutationKind.Check, Key = key, Expected = expected }, write];

        Mutation WithValue(MutationKind kind) =>
            new() { Kind = kind, Value = call.Bytes("value") ?? throw call.Error("value is missing") };
    }

    private static void Write(Utf8JsonWriter json, MultiplexedCall call, CallResult result)
    {
        json.WriteNumber("index", result.Index);
        if (result.Failure is { } failure)
        {
            json.WriteStartObject("problem");
            ApiJson.Problem(failure)(json);
            json.WriteEndObject();
        }
        else if (result.Response!.Get is { } read)
        {
            WriteKey(json, "row", read.Found, call.Get.ExistsOnly ? null : read.Value, read.Revision, read.TtlMs);
        }
        else
        {
            WriteOutcomeOf(json, call.Write.Mutations[^1].Kind, result.Response.Write);
        }
    }

    private static void WriteOutcomeOf(Utf8JsonWriter json, MutationKind kind, WriteResult written)
    {
        bool isApplied = written.Outcome == WriteOutcome.Applied;
        json.WriteBoolean("applied", isApplied);
        if (isApplied && kind != MutationKind.Touch)
        {
            json.WriteRevision(written.Revision);
        }

        if (written.ResultsDropped || written.Results is not [.., var last])
        {
            return;
        }

        if (!isApplied || kind == MutationKind.GetAndPut)
        {
            ByteString? value = last.ValueDropped ? null : last.Value;
            WriteKey(json, isApplied ? "previous" : "current", last.Found, value, last.Revision, ttlMs: 0);
        }
        else if (kind is MutationKind.Add or MutationKind.Append or MutationKind.Sequence or MutationKind.SequenceReset)
        {
            json.WriteString("number", kind == MutationKind.Add ? last.Value.ToStringUtf8() : $"{last.Start}");
        }
    }

    private static void WriteKey(
        Utf8JsonWriter json, string name, bool exists, ByteString? value, ulong revision, ulong ttlMs)
    {
        if (!exists)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartObject(name);
        json.WriteState(value, revision, ttlMs);
        json.WriteEndObject();
    }
}
