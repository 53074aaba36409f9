using System.Security.Cryptography;
using System.Text.Json;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Kv.Store.Requests;

namespace Kv.Server.Http.Api;

/// <summary>The routes of a transaction: its reads, which return proofs, and its commit.</summary>
internal static class TransactionRoutes
{
    private static readonly string[] OperationFields =
    [
        "op", "key", "key_encoding", "value", "value_encoding", "revision", "revision_string", "absent", "by", "ttl_ms",
        "keep_ttl",
    ];

    private static readonly string[] RangeFields = ["op", "key", "key_encoding", "end", "end_encoding"];

    private static readonly string[] TouchFields = ["op", "key", "key_encoding", "ttl_ms"];

    private static readonly string[] ScanFields = [.. JsonRanges.Fields, "limit", "reverse", "keys_only"];

    public static async Task ReadAsync(ApiRequest request)
    {
        JsonFields body = await request.CommitJsonAsync("keys", "key_encoding", "ranges", "operations", "turn");
        ByteString[] keys = body.Has("keys") ? [.. body.BytesList("key")] : [];
        ScanShape[] ranges =
            [.. body.OptionalList("ranges").Take(Limits.TransactionRangesMax + 1).Select(ToScan)];
        var writes = new PendingWrites(
            [.. body.OptionalList("operations").Select((one, index) => ToPendingWrite(one, index, request.Limits))]);
        var run = new RoutedTransaction(request.Call, TurnOf(body));
        TransactionRead read = await run.ReadAsync(keys, ranges, writes);
        await request.Http.RespondAsync(json =>
        {
            json.WriteRows(read.Rows, keysOnly: false);
            json.WriteBoolean("more", read.Rows.Count < keys.Length);
            json.WriteObjects("ranges", read.Ranges.Zip(ranges), one => json.WriteRows(one.First, one.Second.KeysOnly));
            json.WriteString("proof", read.Proof);
            json.WriteString("turn", run.Turn?.ToString());
        });
    }

    public static async Task CommitAsync(ApiRequest request)
    {
        JsonFields body = await request.CommitJsonAsync("operations", "proofs", "turn", "results");
        body.RequireNotNull("proofs");
        string[] proofs = [.. body.OptionalList("proofs").Select(proof => body.TextOf(proof, "each of proofs"))];
        var steps = new CommitSteps();
        foreach ((int index, JsonElement operation) in body.List("operations").Index())
        {
            Add(steps, operation, $"operations[{index}]");
        }

        if (steps.NeedsReads)
        {
            var digest = new Mutation { Value = ByteString.CopyFrom(SHA256.HashData(request.Body.Span)) };
            request.Call.Meaning = new Request { Write = new WriteCommand { Mutations = { digest } } };
            await steps.ReadAsync(request.Call);
        }

        var run = new RoutedTransaction(request.Call, TurnOf(body)) { Receipt = body.Flag("results") ? new() : null };
        TransactResponse? done = proofs.Length == 0 && run.Turn is null && !steps.NeedsReads
            ? await request.Call.TransactAsync([.. steps.All], run.Receipt)
            : await run.CommitAsync(proofs, steps);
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
        else
        {
            await (run.Receipt is { } receipt
                ? RespondAsync(request, steps, receipt)
                : request.Http.RespondEmptyAsync());
        }
    }

    private static async Task RespondAsync(ApiRequest request, CommitSteps steps, CommitReceipt receipt)
    {
        Dictionary<ByteString, ulong> revisions = await CommitResults.RevisionsAsync(request.Call, receipt, steps.All);
        await request.Http.RespondAsync(json => json.WriteObjects("results", steps.Operations, one =>
        {
            bool isWrite = one.Kind is not (MutationKind.Check or MutationKind.CheckRange or MutationKind.Delete);
            if (isWrite && revisions.TryGetValue(one.Key, out ulong revision))
            {
                json.WriteRevision(revision);
            }

            if (receipt.ResultOf(one) is { } result)
            {
                json.WriteString("number", KeyCalls.NumberOf(one.Kind, result));
            }
        }));
    }

    private static TransactionTurn? TurnOf(JsonFields body) =>
        body.Text("turn") is { } text ? TransactionTurn.Parse(text) : null;

    private static ScanShape ToScan(JsonElement element, int index)
    {
        var scan = new JsonFields(element, $"ranges[{index}]", ScanFields);
        int? limit = scan.Number("limit", 0) is { } rows ? int.CreateSaturating(rows) : null;
        return new ScanShape(JsonRanges.Read(scan), limit, scan.Flag("reverse"), scan.Flag("keys_only"));
    }

    private static Mutation ToPendingWrite(JsonElement element, int index, Limits limits)
    {
        var write = new JsonFields(element, $"operations[{index}]", OperationFields);
        Mutation mutation = write.Text("op") is "put" or "delete" or "add" or "append"
            ? ToMutation(write)
            : throw write.Error("in a read, op must be put, delete, add or append");
        GatewayException.ThrowIf(MutationChecks.Ttl(mutation));
        return RequestChecks.Mutation(mutation, limits) is { } invalid ? throw invalid : mutation;
    }

    private static void Add(CommitSteps steps, JsonElement element, string place)
    {
        bool hasOp = element.ValueKind == JsonValueKind.Object && element.TryGetProperty("op", out _);
        switch (hasOp ? element.GetProperty("op").ToString() : "")
        {
            case "check_range":
                steps.Add(ToRangeCheck(new JsonFields(element, place, RangeFields)));
                break;
            case "enqueue":
                steps.Add(JobRoutes.ToPut(new JsonFields(element, place, JobRoutes.EnqueueFields)));
                break;
            case "complete":
                steps.AddCompletion(JobHandle.Parse(new JsonFields(element, place, ["op", "job"]).RequiredText("job")));
                break;
            case "touch":
                var touch = new JsonFields(element, place, TouchFields);
                long ttlMs = touch.Number("ttl_ms", 1) ?? throw touch.Error("ttl_ms is missing");
                steps.AddTouch(touch.RequiredBytes("key"), (ulong)ttlMs);
                break;
            default:
                steps.Add(ToMutation(new JsonFields(element, place, OperationFields)));
                break;
        }
    }

    private static Mutation ToMutation(JsonFields one)
    {
        (ByteString? value, long? revision) = (one.Bytes("value"), JsonConditions.RevisionOf(one));
        (long? by, long? ttl) = (one.Number("by", long.MinValue), one.Number("ttl_ms", 1));
        string? op = one.Flag("keep_ttl") ? $"{one.Text("op")} that keeps the TTL" : one.Text("op");
        Mutation mutation = (op, value, revision, one.Flag("absent"), by, ttl) switch
        {
            ("put that keeps the TTL", { }, null, false, null, _) =>
                new() { Kind = MutationKind.PutKeepingTtl, Value = value },
            ("check", { }, null, false, null, null) => Check(new() { Value = value }),
            ("check", null, { } number, false, null, null) => Check(new() { Revision = (ulong)number }),
            ("check", null, null, true, null, null) => Check(new() { Absent = true }),
            ("put", { }, null, false, null, null) => new() { Kind = MutationKind.Put, Value = value },
            ("put", { }, null, false, null, _) => new() { Kind = MutationKind.PutExpiring, Value = value },
            ("append", { }, null, false, null, null) => new() { Kind = MutationKind.Append, Value = value },
            ("add", null, null, false, _, _) => new() { Kind = MutationKind.Add, Number = by ?? 1 },
            ("delete", null, null, false, null, null) => new() { Kind = MutationKind.Delete },
            _ => throw one.Error("op must be check (with one of revision, value and absent), check_range (with end), "
                + "put (with value, and optionally ttl_ms and keep_ttl), append (with value), add (optionally with by "
                + "and ttl_ms), delete, touch, enqueue or complete"),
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
