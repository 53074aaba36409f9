using System.Text;
using System.Text.Json;
using static Kv.Bench.Table.HttpCaller;

namespace Kv.Bench.Table;

/// <summary>
/// The HTTP API with plain JSON. The keys and values of the table are text, and its keys need no escapes.
/// </summary>
internal sealed class HttpCalls(HttpCaller http) : ITableCalls
{
    public async Task<long> GetAsync(byte[] key) =>
        (await http.SendAsync(HttpMethod.Get, $"v1/keys/{Text(key)}")).Length;

    public Task PutAsync(byte[] key, ReadOnlyMemory<byte> value) =>
        http.SendAsync(HttpMethod.Put, $"v1/keys/{Text(key)}", value);

    public async Task<bool> CompareAndPutAsync(byte[] key, ReadOnlyMemory<byte> value)
    {
        using JsonDocument done = await http.PostAsync("v1/batch", json => WriteObjects(json, "calls", [key], _ =>
        {
            WritePut(json, new Row(key, value));
            json.WriteStartObject("if");
            json.WriteString("value", value.Span);
            json.WriteEndObject();
        }));
        return done.RootElement.GetProperty("applied").GetBoolean();
    }

    public Task DeleteAsync(byte[] key) => http.SendAsync(HttpMethod.Delete, $"v1/keys/{Text(key)}");

    public Task AddAsync(byte[] key) => http.SendAsync(HttpMethod.Post, $"v1/add/{Text(key)}");

    public async Task<long> MultiGetAsync(byte[][] keys)
    {
        long bytes = 0;
        for (int done = 0; done < keys.Length;)
        {
            using JsonDocument read = await http.PostAsync("v1/multi-get", json => WriteKeys(json, keys.Skip(done)));
            int count = read.RootElement.GetProperty("rows").GetArrayLength();
            (bytes, done) = (bytes + BytesOf(read.RootElement) - count, done + count);
        }

        return bytes;
    }

    public Task MultiPutAsync(Row[] rows) => http.SendAsync(HttpMethod.Post, "v1/multi-put", HttpCaller.Json(json =>
    {
        WriteKeys(json, rows.Select(static row => row.Key));
        json.WriteStartArray("values");
        Array.ForEach(rows, row => json.WriteStringValue(row.Value.Span));
        json.WriteEndArray();
    }));

    public Task BatchAsync(Row[] rows) => CommitAsync(rows, []);

    public async Task TransactAsync(Row[] rows)
    {
        List<string> proofs = [];
        for (int done = 0; done < rows.Length;)
        {
            using JsonDocument read =
                await http.PostAsync("v1/read", json => WriteKeys(json, rows.Skip(done).Select(static row => row.Key)));
            proofs.Add(read.RootElement.GetProperty("proof").GetString()!);
            done += read.RootElement.GetProperty("rows").GetArrayLength();
        }

        await CommitAsync(rows, proofs);
    }

    public async Task<long> ScanAsync(byte[][] bounds, bool reverse, bool keysOnly)
    {
        string form = $"start={Text(bounds[0])}&end={Text(bounds[^1])}&reverse={reverse}&keys_only={keysOnly}";
        return await http.StreamAsync("v1/scan-stream", Encoding.UTF8.GetBytes(form)).Select(BytesOf).SumAsync();
    }

    public async Task<long> CountAsync(byte[] start, byte[] end) =>
        JsonElement.Parse(await http.SendAsync(HttpMethod.Get, $"v1/count?start={Text(start)}&end={Text(end)}"))
            .GetProperty("count").GetInt64();

    public Task DeleteRangeAsync(byte[] start, byte[] end) =>
        http.SendAsync(HttpMethod.Delete, $"v1/range?start={Text(start)}&end={Text(end)}");

    public async Task LockAsync(byte[] key)
    {
        var held = JsonElement.Parse(await http.SendAsync(HttpMethod.Post, $"v1/locks/{Text(key)}"));
        await http.SendAsync(HttpMethod.Delete, $"v1/locks/{Text(key)}?token={held.GetProperty("token")}");
    }

    public async Task WatchAsync(byte[] key, Action onChange)
    {
        var established = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await await Task.WhenAny(established.Task, FollowAsync());

        async Task FollowAsync()
        {
            byte[] form = Encoding.UTF8.GetBytes($"start={Text(key)}&end={Text(key)}%00&from_now");
            await foreach (JsonElement batch in http.StreamAsync("v1/watch", form))
            {
                for (int left = batch.GetProperty("changes").GetArrayLength(); left > 0; left--)
                {
                    onChange();
                }

                if (batch.GetProperty("is_current").GetBoolean())
                {
                    established.TrySetResult();
                }
            }
        }
    }

    private static string Text(byte[] key) => Encoding.UTF8.GetString(key);

    /// <summary>It takes out each key and value, as a caller would.</summary>
    private static long BytesOf(JsonElement page) => page.GetProperty("rows").EnumerateArray().Sum(static row =>
        Math.Min(1L, row.GetProperty("key"u8).GetString()!.Length)
        + (row.TryGetProperty("value"u8, out JsonElement value) ? value.GetString()!.Length : 0));

    private static void WriteKeys(Utf8JsonWriter json, IEnumerable<byte[]> keys)
    {
        json.WriteStartArray("keys");
        foreach (byte[] key in keys)
        {
            json.WriteStringValue(key);
        }

        json.WriteEndArray();
    }

    private static void WritePut(Utf8JsonWriter json, Row row)
    {
        json.WriteString("op"u8, "put"u8);
        json.WriteString("key"u8, row.Key);
        json.WriteString("value"u8, row.Value.Span);
    }

    private Task<byte[]> CommitAsync(Row[] rows, List<string> proofs) =>
        http.SendAsync(HttpMethod.Post, "v1/transact", HttpCaller.Json(json =>
        {
            WriteObjects(json, "operations", rows, row => WritePut(json, row));
            json.WriteStartArray("proofs");
            proofs.ForEach(json.WriteStringValue);
            json.WriteEndArray();
        }));
}
