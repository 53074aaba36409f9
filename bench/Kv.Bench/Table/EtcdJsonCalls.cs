using System.Globalization;
using System.Text.Json;

namespace Kv.Bench.Table;

/// <summary>etcd's JSON gateway.</summary>
internal sealed class EtcdJsonCalls(HttpCaller http) : ITableCalls
{
    private string? _lease;

    public async Task<long> GetAsync(byte[] key)
    {
        using JsonDocument read = await http.PostAsync("v3/kv/range", json => json.WriteBase64String("key", key));
        return BytesOf(read.RootElement) - 1;
    }

    public Task PutAsync(byte[] key, ReadOnlyMemory<byte> value) =>
        SendAsync("v3/kv/put", json => WriteRow(json, new Row(key, value)));

    public Task<bool> CompareAndPutAsync(byte[] key, ReadOnlyMemory<byte> value) =>
        CommitAsync([new Row(key, value)], json => HttpCaller.WriteObjects(json, "compare", [key], _ =>
        {
            json.WriteString("target", "VALUE");
            WriteRow(json, new Row(key, value));
        }));

    public Task DeleteAsync(byte[] key) => DeleteRangeAsync(key, []);

    public Task AddAsync(byte[] key) => PutAsync(key, "1"u8.ToArray());

    public async Task<long> MultiGetAsync(byte[][] keys)
    {
        using JsonDocument read = await ReadAsync(keys);
        return RangesOf(read).Sum(BytesOf) - keys.Length;
    }

    public Task MultiPutAsync(Row[] rows) => BatchAsync(rows);

    public Task BatchAsync(Row[] rows) => CommitAsync(rows, static _ => { });

    public async Task TransactAsync(Row[] rows)
    {
        using JsonDocument read = await ReadAsync(rows.Select(static row => row.Key));
        bool isDone = await CommitAsync(rows, json => HttpCaller.WriteObjects(json, "compare", RangesOf(read), range =>
        {
            json.WriteString("target", "MOD");
            json.WriteString("key", range.GetProperty("kvs")[0].GetProperty("key").GetString());
            json.WriteString("mod_revision", range.GetProperty("kvs")[0].GetProperty("mod_revision").GetString());
        }));
        if (!isDone)
        {
            throw new InvalidOperationException("a transaction has conflicted");
        }
    }

    public async Task<long> ScanAsync(byte[][] bounds, bool reverse, bool keysOnly)
    {
        long bytes = 0;
        IEnumerable<(byte[], byte[])> pages = bounds.Zip(bounds.Skip(1));
        foreach ((byte[] start, byte[] end) in reverse ? pages.Reverse() : pages)
        {
            using JsonDocument page = await http.PostAsync("v3/kv/range", json =>
            {
                WriteRange(json, start, end);
                json.WriteString("sort_order", reverse ? "DESCEND" : "NONE");
                json.WriteBoolean("keys_only", keysOnly);
            });
            bytes += BytesOf(page.RootElement);
        }

        return bytes;
    }

    public async Task<long> CountAsync(byte[] start, byte[] end)
    {
        using JsonDocument read = await http.PostAsync("v3/kv/range", json =>
        {
            WriteRange(json, start, end);
            json.WriteBoolean("count_only", true);
        });
        return long.Parse(read.RootElement.GetProperty("count").GetString()!, CultureInfo.InvariantCulture);
    }

    public Task DeleteRangeAsync(byte[] start, byte[] end) =>
        SendAsync("v3/kv/deleterange", json => WriteRange(json, start, end));

    /// <summary>All locks use one lease, as in etcd's own client.</summary>
    public async Task LockAsync(byte[] key)
    {
        _lease ??= await FieldOfAsync("v3/lease/grant", "ID", static json => json.WriteNumber("TTL", 86_400));
        string? held = await FieldOfAsync("v3/lock/lock", "key", json =>
        {
            json.WriteBase64String("name", key);
            json.WriteString("lease", _lease);
        });
        await SendAsync("v3/lock/unlock", json => json.WriteString("key", held));
    }

    public async Task WatchAsync(byte[] key, Action onChange)
    {
        var established = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await await Task.WhenAny(established.Task, FollowAsync());

        async Task FollowAsync()
        {
            ReadOnlyMemory<byte> create = HttpCaller.Json(json =>
            {
                json.WriteStartObject("create_request");
                json.WriteBase64String("key", key);
                json.WriteEndObject();
            });
            await foreach (JsonElement line in http.StreamAsync("v3/watch", create))
            {
                established.TrySetResult();
                if (line.GetProperty("result").TryGetProperty("events", out JsonElement events))
                {
                    events.EnumerateArray().ToList().ForEach(_ => onChange());
                }
            }
        }
    }

    /// <summary>It takes out each key and value, as a caller would.</summary>
    private static long BytesOf(JsonElement range) => range.GetProperty("kvs").EnumerateArray().Sum(static row =>
        Math.Min(1L, row.GetProperty("key"u8).GetBytesFromBase64().Length)
        + (row.TryGetProperty("value"u8, out JsonElement value) ? value.GetBytesFromBase64().Length : 0));

    private static IEnumerable<JsonElement> RangesOf(JsonDocument read) =>
        read.RootElement.GetProperty("responses").EnumerateArray()
            .Select(static one => one.GetProperty("response_range"));

    private static void WriteRow(Utf8JsonWriter json, Row row)
    {
        json.WriteBase64String("key"u8, row.Key);
        json.WriteBase64String("value"u8, row.Value.Span);
    }

    private static void WriteRange(Utf8JsonWriter json, byte[] start, byte[] end)
    {
        json.WriteBase64String("key", start);
        json.WriteBase64String("range_end", end);
    }

    private Task<byte[]> SendAsync(string path, Action<Utf8JsonWriter> fields) =>
        http.SendAsync(HttpMethod.Post, path, HttpCaller.Json(fields));

    private async Task<string?> FieldOfAsync(string path, string name, Action<Utf8JsonWriter> fields) =>
        JsonElement.Parse(await SendAsync(path, fields)).GetProperty(name).GetString();

    private Task<JsonDocument> ReadAsync(IEnumerable<byte[]> keys) =>
        http.PostAsync("v3/kv/txn", json => HttpCaller.WriteObjects(json, "success", keys, key =>
        {
            json.WriteStartObject("request_range");
            json.WriteBase64String("key", key);
            json.WriteEndObject();
        }));

    private async Task<bool> CommitAsync(Row[] rows, Action<Utf8JsonWriter> conditions)
    {
        using JsonDocument done = await http.PostAsync("v3/kv/txn", json =>
        {
            conditions(json);
            HttpCaller.WriteObjects(json, "success", rows, row =>
            {
                json.WriteStartObject("request_put");
                WriteRow(json, row);
                json.WriteEndObject();
            });
        });
        return done.RootElement.TryGetProperty("succeeded", out _);
    }
}
