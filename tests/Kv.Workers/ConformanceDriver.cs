// The .NET client's driver for the conformance suite. tests/README.md describes its lines.
using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Client;
using Kv.Client.Queues;

namespace Kv.Workers;

public sealed class ConformanceDriver(KvClient kv, TextWriter output)
{
    private readonly ConcurrentDictionary<string, KvLock> _locks = [];

    public async Task RunAsync(TextReader input)
    {
        while (await input.ReadLineAsync() is { } line)
        {
            string[] words = [.. JsonNode.Parse(line)!.AsArray().Select(static word => $"{word}")];
            _ = Task.Run(() => RespondAsync(words[0], words[1], words[2..]));
        }
    }

    private static long Number(string? text) => long.Parse(text ?? "0", CultureInfo.InvariantCulture);

    private static TimeSpan Seconds(string text) => TimeSpan.FromSeconds(Number(text));

    private static KvLockOptions FairFor(string ttl) => new() { TimeToLive = Seconds(ttl), Fair = true };

    private static string Text(ValueWithRevision? row) => row is { } one ? ((KvBytes)one.Value).ToString() : "none";

    private static async Task<string> KeysAsync(IAsyncEnumerable<KeyValueEntry> rows) =>
        string.Join(' ', await rows.Select(static row => row.KeyText).ToListAsync());

    private void Print(params string[] words) => output.WriteLine(new JsonArray([.. words]).ToJsonString());

    private async Task RespondAsync(string id, string op, string[] words)
    {
        try
        {
            Print(id, "ok", $"{await CallAsync(op, words) ?? "none"}");
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            Print(id, error switch
            {
                KvException { MaybeApplied: true } => "in_doubt",
                KvInvalidRequestException or ArgumentException => "invalid",
                KvValueException => "wrong_value",
                KvLockLostException => "lock_lost",
                KvAccessDeniedException => "denied",
                KvException => "unavailable",
                _ => "crashed",
            }, error.Message);
        }
    }

    private async Task<object?> CallAsync(string op, string[] words) => (op, words) switch
    {
        ("get", [var key]) => await kv.GetTextAsync(key),
        ("multi_get", _) => string.Join(' ', (await kv.MultiGetAsync([.. words])).Select(Text)),
        ("put", [var key, var value]) => (await kv.PutAsync(key, value)).Revision,
        ("swap", [var key, var value]) => Text(await kv.GetAndPutAsync(key, value)),
        ("put_if", [var key, var expected, var value]) =>
            (await kv.CompareAndPutAsync(key, KvExpectation.Value(expected), value)).Applied,
        ("delete_if", [var key, var expected]) =>
            (await kv.CompareAndDeleteAsync(key, KvExpectation.Value(expected))).Applied,
        ("touch", [var key, var expected, var ttl]) =>
            (await kv.TouchAsync(key, KvExpectation.Value(expected), Seconds(ttl))).Applied,
        ("add", [var key]) => await kv.AddAsync(key, 1),
        ("append", [var key, var more]) => await kv.AppendAsync(key, more),
        ("sequence", [var key, var count]) => (await kv.NextSequenceAsync(key, Number(count))).Start,
        ("scan", [var prefix]) => await KeysAsync(kv.ScanPrefixAsync(prefix)),
        ("list", [var prefix]) =>
            await KeysAsync(kv.ScanAsync(new ScanOptions { Prefix = prefix, Delimiter = "/" })),
        ("page", [var prefix, var token]) => await PageAsync(prefix, token),
        ("catch_up", [var prefix, var cursor]) => await CatchUpAsync(prefix, cursor),
        ("pack", _) => Convert.ToHexStringLower(
            KvTuple.Pack([.. KvTuple.Unpack(KvTuple.Pack([.. words.Select(ToValue)]))])),
        ("steps", _) => await kv.TransactAsync(tx => StepsAsync(tx, words)),
        ("view", [var prefix]) => await ViewAsync(prefix),
        ("delete_range", [var prefix]) => await DoneAsync(kv.DeleteRangeAsync(KvRange.Prefix(prefix)).AsTask()),
        ("batch", _) =>
            await DoneAsync(kv.BatchAsync(words.Aggregate(new WriteBatch(), (all, key) => all.Put(key, ""))).AsTask()),
        ("multi_put", _) =>
            await DoneAsync(kv.BatchAsync(words.Aggregate(new WriteBatch(), (all, key) => all.Put(key, key))).AsTask()),
        ("multi_delete", _) =>
            await DoneAsync(kv.BatchAsync(words.Aggregate(new WriteBatch(), (all, key) => all.Delete(key))).AsTask()),
        ("count", [var prefix]) => await kv.CountAsync(KvRange.Prefix(prefix)),
        ("increment", [var key, var copy]) => await kv.TransactAsync(tx => IncrementAsync(tx, key, copy)),
        ("book", [var room, var guest]) => await kv.TransactAsync(tx => BookAsync(tx, room, guest)),
        ("lock", [var name, var ttl]) =>
            (_locks[name] = await kv.LockAsync(name, FairFor(ttl))).Token,
        ("is_held", [var name]) => _locks[name].IsHeld,
        ("fenced_put", [var name, var key]) => await DoneAsync(kv.TransactAsync(tx =>
        {
            tx.Require(_locks[name]);
            tx.Put(key, "");
        })),
        ("unlock", [var name]) => await DoneAsync(_locks[name].DisposeAsync().AsTask()),
        ("watch", [var prefix]) => await DoneAsync(WatchAsync(prefix)),
        ("enqueue", [var queue, var payload]) => await new KvQueue(kv, queue).EnqueueAsync(payload),
        ("work", [var queue, var ttl]) => await DoneAsync(
            new KvQueue(kv, queue).RunWorkerAsync(HandleAsync, new() { ClaimTimeToLive = Seconds(ttl) })),
        _ => throw new KvInvalidRequestException(nameof(op), $"the driver has no {op}"),
    };

    private static async Task<object?> DoneAsync(Task work)
    {
        await work;
        return null;
    }

    private static async Task<long> IncrementAsync(KvTransaction tx, string key, string copy)
    {
        long sum = Number(await tx.GetTextAsync(key)) + 1;
        tx.Put(key, $"{sum}");
        tx.Put(copy, $"{sum}");
        return sum;
    }

    private static async Task<bool> BookAsync(KvTransaction tx, string room, string guest)
    {
        bool isFree = (await tx.ScanAsync(KvRange.Prefix(room))).Count == 0;
        if (isFree)
        {
            tx.Put(room + guest, "");
        }

        return isFree;
    }

    private static object? ToValue(string word) => word.Split(':') switch
    {
        ["bytes", var hex] => Convert.FromHexString(hex),
        ["text", var hex] => System.Text.Encoding.UTF8.GetString(Convert.FromHexString(hex)),
        ["double", var hex] => BitConverter.UInt64BitsToDouble(Convert.ToUInt64(hex, 16)),
        ["integer", ['-', ..] and var digits] => Number(digits),
        ["integer", var digits] => ulong.Parse(digits, CultureInfo.InvariantCulture),
        ["bool", var text] => bool.Parse(text),
        ["guid", var text] => Guid.Parse(text),
        _ => null,
    };

    private static async Task<string> StepsAsync(KvTransaction tx, string[] steps)
    {
        List<string> seen = [];
        foreach (string step in steps)
        {
            switch (step.Split(':'))
            {
                case ["get", var key]:
                    seen.Add(await tx.GetTextAsync(key) ?? "none");
                    break;
                case [("first" or "last") and var end, var prefix, var count]:
                    seen.AddRange(
                        (await tx.ScanAsync(KvRange.Prefix(prefix), limit: (int)Number(count), reverse: end == "last"))
                        .Select(static row => $"{row.KeyText}:{row.ValueText}"));
                    break;
                case ["put", var key, var value]:
                    tx.Put(key, value);
                    break;
                case ["add", var key, var by]:
                    tx.Add(key, Number(by));
                    break;
                case ["append", var key, var more]:
                    tx.Append(key, more);
                    break;
                case ["delete", var key]:
                    tx.Delete(key);
                    break;
            }
        }

        return string.Join(' ', seen);
    }

    private async Task<string> PageAsync(string prefix, string token)
    {
        KvPage page =
            await kv.ScanPageAsync(new ScanOptions { Prefix = prefix, Limit = 2 }, token == "" ? null : token);
        return string.Join(' ', [page.ContinuationToken ?? "none", .. page.Rows.Select(static row => row.KeyText)]);
    }

    private async Task<string?> CatchUpAsync(string prefix, string cursor)
    {
        List<string> keys = [];
        var options = new KvWatchOptions { From = cursor == "" ? null : KvCursor.Parse(cursor) };
        await foreach (KvChanges changes in kv.WatchAsync(KvRange.Prefix(prefix), options))
        {
            keys.AddRange(changes.Where(static one => one.Kind == KvChangeKind.Put).Select(static one => one.KeyText));
            if (changes.IsCurrent && keys.Count > 0)
            {
                return string.Join(' ', [$"{changes.Cursor}", .. keys]);
            }
        }

        return null;
    }

    private async Task<string> ViewAsync(string prefix)
    {
        await using KvView view = await kv.OpenViewAsync(KvRange.Prefix(prefix));
        await kv.PutAsync(prefix + "later", "");
        return await KeysAsync(view.ScanAsync());
    }

    private async Task WatchAsync(string prefix)
    {
        await foreach (KvChanges changes in kv.WatchAsync(KvRange.Prefix(prefix)))
        {
            foreach (KvChange change in changes.Where(static one => one.Kind == KvChangeKind.Put))
            {
                Print("event", change.KeyText, change.ValueText);
            }
        }
    }

    private async Task HandleAsync(KvJob job, CancellationToken cancellationToken)
    {
        Print("event", job.Id, $"{job.Attempt}");
        await Task.Delay(Seconds(job.Payload.ToString()), cancellationToken);
        await job.CompleteAsync(tx => tx.Add($"done/{job.Id}", 1), cancellationToken);
    }
}
