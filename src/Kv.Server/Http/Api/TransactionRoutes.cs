using System.Text.Json;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>The routes of a transaction: its reads, which return proofs, and its commit.</summary>
internal static class TransactionRoutes
{
    private static readonly string[] OperationFields =
    [
        "op", "key", "key_encoding", "value", "value_encoding", "revision", "revision_string", "absent", "by", "ttl_ms",
    ];

    private static readonly string[] RangeFields = ["op", "key", "key_encoding", "end", "end_encoding"];

    private static readonly string[] ScanFields =
    [
        "prefix", "prefix_encoding", "start", "start_encoding", "end", "end_encoding", "limit", "reverse", "keys_only",
    ];

    public static async Task ReadAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync("keys", "key_encoding", "ranges", "turn");
        ByteString[] keys = [.. body.OptionalList("keys").Select(key => body.Decode(key, "key"))];
        ScanShape[] ranges =
            [.. body.OptionalList("ranges").Take(Limits.TransactionRangesMax + 1).Select(ToScan)];
        var run = new RoutedTransaction(request.Call, TurnOf(body));
        (IList<GetResult> read, TransactionScan[] scans) = await run.ReadAsync(keys, ranges);
        await request.Http.RespondAsync(json =>
        {
            json.WriteRows(BatchRoutes.RowsOf(keys, read), keysOnly: false);
            json.WriteBoolean("more", read.Count < keys.Length);
            json.WriteObjects("ranges", scans, scan => json.WriteRows(scan.Stored, scan.KeysOnly));
            json.WriteString("proof", Proofs.Write([.. keys.Zip(read)], scans));
            json.WriteString("turn", run.Turn?.ToString());
        });
    }

    public static async Task CommitAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync("operations", "proofs", "turn");
        body.RequireNotNull("proofs");
        string[] proofs = [.. body.OptionalList("proofs").Select(proof => body.TextOf(proof, "each of proofs"))];
        Mutation[] operations = [.. body.List("operations").Select(ToMutation)];
        var run = new RoutedTransaction(request.Call, TurnOf(body));
        TransactResponse? done = proofs.Length == 0 && run.Turn is null
            ? await request.Call.TransactAsync(operations)
            : await run.CommitAsync(proofs, operations);
        request.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        if (done is null)
        {
            await request.Http.FailAsync(
                new GatewayException(
                    Failure.Conflict, "what the transaction has read has changed: run it again with this turn"),
                json => json.WriteString("turn", run.Turn!.ToString()));
        }
        else if (done.Outcome != WriteOutcome.Applied)
        {
            await request.Http.FailAsync(
                new GatewayException(Failure.ConditionFailed, "a check failed, so nothing was written"),
                json => json.WriteObjects("failed", done.FailedKeys, key => json.WriteBytes("key", key)));
        }
    }

    private static TransactionTurn? TurnOf(JsonFields body) =>
        body.Text("turn") is { } text ? TransactionTurn.Parse(text) : null;

    private static ScanShape ToScan(JsonElement element, int index)
    {
        var scan = new JsonFields(element, $"ranges[{index}]", ScanFields);
        scan.RequireNotNull("prefix");
        KvRange range = (scan.Bytes("prefix"), scan.Bytes("start"), scan.Bytes("end")) switch
        {
            ({ } prefix, null, null) => KvRange.Prefix(prefix.Memory),
            (null, var start, var end) => new KvRange(start?.Memory ?? default, end?.Memory ?? default),
            _ => throw scan.Error("give either prefix, or start and end"),
        };
        int? limit = scan.Number("limit", 1) is { } rows ? int.CreateSaturating(rows) : null;
        return new ScanShape(range, limit, scan.Flag("reverse"), scan.Flag("keys_only"));
    }

    private static Mutation ToMutation(JsonElement element, int index)
    {
        if (element.ValueKind == JsonValueKind.Object && element.TryGetProperty("op", out JsonElement op)
            && op.ValueKind == JsonValueKind.String && op.ValueEquals("check_range"))
        {
            return ToRangeCheck(new JsonFields(element, $"operations[{index}]", RangeFields));
        }

        var one = new JsonFields(element, $"operations[{index}]", OperationFields);
        (ByteString? value, long? revision) = (one.Bytes("value"), JsonConditions.RevisionOf(one));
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
