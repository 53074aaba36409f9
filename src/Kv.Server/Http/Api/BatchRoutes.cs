using System.Text.Json;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>The routes of several keys.</summary>
internal static class BatchRoutes
{
    private const int RowsDefault = 1_000;
    private const int RowsMax = 10_000;

    private static readonly string[] OperationFields =
    [
        "op", "key", "key_encoding", "value", "value_encoding", "revision", "revision_string", "absent", "by", "ttl_ms",
    ];

    private static readonly string[] RangeFields = ["op", "key", "key_encoding", "end", "end_encoding"];

    public static async Task ScanAsync(ApiRequest request)
    {
        (ByteString start, ByteString end) = request.Range;
        (bool reverse, bool keysOnly) = (request.Flag("reverse"), request.Flag("keys_only"));
        ScanOptions? rest = PageToken.Continue(
            new() { Start = start.Memory, End = end.Memory, Reverse = reverse }, request.Text("continuation"));
        ScanResponse page = rest is null ? new() : await request.Call.ScanAsync(new ScanRequest
        {
            StartKey = ByteString.CopyFrom(rest.Start.Span),
            EndKey = ByteString.CopyFrom(rest.End.Span),
            Reverse = reverse,
            KeysOnly = keysOnly,
            Limit = (uint)(request.Number("limit", 1, RowsMax) ?? RowsDefault),
        });
        await request.Http.RespondAsync(json =>
        {
            json.WriteRows(page.Rows, keysOnly);
            json.WriteString("continuation", page.More ? PageToken.After(page.Rows[^1].Key.Span, reverse) : null);
        });
    }

    public static async Task DeleteRangeAsync(ApiRequest request)
    {
        // An unset variable in a script must not widen the range.
        string[] names = ["prefix", "start", "end", "all"];
        if (Array.Find(names, name => request.Bytes(name) is { IsEmpty: true }) is { } empty)
        {
            throw GatewayException.Invalid($"{empty} is empty; give it a value, or leave it out");
        }

        (ByteString start, ByteString end) = request.Range;
        bool isAll = request.Flag("all");
        if (isAll != (start.IsEmpty && end.IsEmpty))
        {
            throw GatewayException.Invalid("give prefix, start or end; to delete every key, give only all=true");
        }

        await request.Call.WriteAsync(
            [new Mutation { Kind = MutationKind.DeleteRange, Key = start, EndKey = end, All = isAll }]);
        request.Http.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    public static async Task MultiGetAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync("keys", "key_encoding");
        var asked = new MultiGetRequest { Keys = { body.List("keys").Select(key => body.Decode(key, "key")) } };
        MultiGetResponse read = await request.Call.MultiGetAsync(asked);
        IEnumerable<KeyValue?> rows = asked.Keys.Zip(read.Results, static (key, one) => one.Found
            ? new KeyValue { Key = key, Value = one.Value, Revision = one.Revision, TtlMs = one.TtlMs }
            : null);
        await request.Http.RespondAsync(json =>
        {
            json.WriteRows(rows, keysOnly: false);
            json.WriteBoolean("more", read.Results.Count < asked.Keys.Count);
        });
    }

    public static async Task TransactAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync("operations");
        TransactResponse done = await request.Call.TransactAsync([.. body.List("operations").Select(ToMutation)]);
        request.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        if (done.Outcome != WriteOutcome.Applied)
        {
            await request.Http.FailAsync(
                new GatewayException(Failure.ConditionFailed, "a check failed, so nothing was written"),
                json => json.WriteObjects("failed", done.FailedKeys, key => json.WriteBytes("key", key)));
        }
    }

    private static Mutation ToMutation(JsonElement element, int index)
    {
        if (element.ValueKind == JsonValueKind.Object && element.TryGetProperty("op", out JsonElement op)
            && op.ValueKind == JsonValueKind.String && op.ValueEquals("check_range"))
        {
            return ToRangeCheck(new JsonFields(element, $"operations[{index}]", RangeFields));
        }

        var one = new JsonFields(element, $"operations[{index}]", OperationFields);
        (ByteString? value, long? revision) = (one.Bytes("value"), RevisionOf(one));
        (long? by, long? ttl) = (one.Number("by", long.MinValue), one.Number("ttl_ms", 1));
        Mutation mutation = (one.Text("op"), value, revision, one.Flag("absent"), by, ttl) switch
        {
            ("check", { }, null, false, null, null) => Check(new() { Value = value }),
            ("check", null, { } number, false, null, null) => Check(new() { Revision = (ulong)number }),
            ("check", null, null, true, null, null) => Check(new() { Absent = true }),
            ("put", { }, null, false, null, null) => new() { Kind = MutationKind.Put, Value = value },
            ("put", { }, null, false, null, _) => new() { Kind = MutationKind.PutExpiring, Value = value },
            ("append", { }, null, false, null, null) => new() { Kind = MutationKind.Append, Value = value },
            ("add", null, null, false, _, _) => new() { Kind = MutationKind.Add, Number = by ?? 1 },
            ("delete", null, null, false, null, null) => new() { Kind = MutationKind.Delete },
            _ => throw one.Error("op must be check (with one of revision, value and absent), check_range (with end), "
                + "put (with value, and optionally ttl_ms), append (with value), add (optionally with by and ttl_ms) "
                + "or delete"),
        };
        (mutation.Key, mutation.TtlMs) = (one.Bytes("key") ?? throw one.Error("key is missing"), (ulong)(ttl ?? 0));
        return mutation;

        static Mutation Check(Expectation expected) => new() { Kind = MutationKind.Check, Expected = expected };
    }

    private static long? RevisionOf(JsonFields operation) =>
        (operation.Revision("revision"), operation.Revision("revision_string")) switch
        {
            ({ }, { }) => throw operation.Error("give only one of revision and revision_string"),
            var (number, text) => number ?? text,
        };

    private static Mutation ToRangeCheck(JsonFields range)
    {
        ByteString start = range.Bytes("key") ?? throw range.Error("key is missing; an empty one is the first key");
        ByteString end = range.Bytes("end") ?? throw range.Error("end is missing; an empty one means to the last key");

        // An encoded end is valid text too, and would silently check another range.
        return range.Text("key_encoding") is null or "text" || range.Text("end_encoding") is not null || end.IsEmpty
            ? new Mutation { Kind = MutationKind.CheckRange, Key = start, EndKey = end }
            : throw range.Error("key is encoded, so end needs an end_encoding too");
    }
}
