using System.Text.Json;
using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>The calls of a batch that read or write one key.</summary>
internal static class KeyCalls
{
    public static IndependentCall<ResultLine> ToGet(JsonFields fields, bool isPacked)
    {
        long? staleness = fields.Number("max_staleness_ms", 0);
        var get = new GetRequest { Key = fields.RequiredBytes("key"), ExistsOnly = fields.Flag("exists_only") };
        get.Mode = staleness is null ? default : ReadMode.ReadIndex;
        get.MaxStalenessMs = uint.CreateSaturating(staleness ?? 0);
        return new("get", async call =>
        {
            GetResult read = (await call.GetAsync(Client.UnaryMessages.Of(get))).Get;
            ByteString? value = get.ExistsOnly || !read.Found ? null : read.Value;
            var line = new ResultLine(
                json => WriteKey(json, "row", read.Found, isPacked ? null : value, read.Revision, read.TtlMs),
                Raw: isPacked ? value : null);
            return (line, read.Value.Length);
        });
    }

    public static IndependentCall<ResultLine> ToWrite(string op, JsonFields fields) =>
        ToWrite(ToMutations(op, fields.RequiredBytes("key"), fields));

    public static IndependentCall<ResultLine> ToWrite(Mutation[] mutations) => new("write", async call =>
    {
        WriteResult written = (await call.WriteAsync(mutations)).Write;
        return (new ResultLine(json => WriteOutcomeOf(json, mutations[^1].Kind, written)), written.CalculateSize());
    });

    /// <summary>The sum, the length, or the position of the sequence.</summary>
    public static string NumberOf(MutationKind kind, MutationResult result) =>
        kind == MutationKind.Add ? result.Value.ToStringUtf8() : $"{result.Start}";

    /// <summary>The write comes last.</summary>
    private static Mutation[] ToMutations(string op, ByteString key, JsonFields call)
    {
        call.RequireNotNull("if");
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
            _ when expected is { Absent: false } => new() { Kind = MutationKind.CompareAndDelete, Expected = expected },
            _ => new() { Kind = MutationKind.Delete },
        };
        (write.Key, write.TtlMs) = (key, ttlMs);
        return expected is null || write.Expected is not null
            ? [write]
            : [new Mutation { Kind = MutationKind.Check, Key = key, Expected = expected }, write];

        Mutation WithValue(MutationKind kind) =>
            new() { Kind = kind, Value = call.Bytes("value") ?? throw call.Error("value is missing") };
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
            json.WriteString("number", NumberOf(kind, last));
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
