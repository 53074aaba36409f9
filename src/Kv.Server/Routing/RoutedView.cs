// Owns one call about a view. The store keeps nothing between calls, since the handle travels with the caller. The
// caller may have forged it, so its rights are checked for the keys that are read, whatever the handle says.
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Server.Routing;

/// <summary>Rows in key order. <paramref name="Next"/> is the first key that is not covered; null = none.</summary>
internal sealed record ViewRows(List<KeyValue> Rows, ByteString? Next);

internal sealed class RoutedView(RoutedCall call, IReadOnlyList<ViewPart> parts)
{
    /// <summary>A response ends with the page that reaches this size.</summary>
    private const int BytesTarget = 512 << 10;

    private KeyInterval Keys => KeyInterval.Of(parts[0].Start.Span, parts[^1].End.Span);

    public static async Task<IReadOnlyList<ViewPart>> OpenAsync(
        RoutedCall call, KeyInterval range, int pauseMs, int ageSeconds)
    {
        await AdmitAsync(call, range);
        var opening = new OpenViewOperation
        {
            Start = range.Start.Memory,
            End = range.End.Memory,
            PauseMs = pauseMs,
            AgeSeconds = ageSeconds,
            TimeoutMs = call.LeftMs,
        };
        return range.IsEmpty
            ? throw GatewayException.Invalid("the range of the view holds no key")
            : (await call.RunAsync(opening)).Parts;
    }

    public async Task<ViewRows> ScanAsync(KeyInterval range)
    {
        range = range.And(Keys);
        if (range.IsEmpty)
        {
            return new ViewRows([], Next: null);
        }

        await AdmitAsync(call, range);
        return await ReadAsync(range, sorted: null);
    }

    /// <summary>Returns the rows of those keys that exist.</summary>
    public async Task<ViewRows> GetAsync(IEnumerable<ByteString> keys, Limits limits)
    {
        ByteString[] sorted = ViewReader.Sort(keys.Distinct(SeededKeys.Comparer));
        if (sorted.Length == 0 || sorted.Length > limits.MultiGetCountMax)
        {
            throw GatewayException.Invalid($"give 1 to {limits.MultiGetCountMax} keys (limits.multiGetCountMax)");
        }

        await call.AdmitAsync(new Request { View = new ViewStep() });
        await call.AdmitAsync(new Request { MultiGet = new() { Keys = { sorted } } });
        KeyInterval all = Keys;
        return Array.Find(sorted, key => key.IsEmpty || !all.Contains(key)) is { } outside
            ? throw GatewayException.Invalid($"the key {KeyText.Of(outside.Span)} is outside the range of the view")
            : await ReadAsync(new KeyInterval(sorted[0], After(sorted[^1])), sorted);
    }

    public async Task TellAsync(bool keeps)
    {
        await call.AdmitAsync(new Request { View = new ViewStep() });
        try
        {
            await FindStoresAsync();
            var tell = new TellViewOperation(parts, keeps) { TimeoutMs = Math.Min(call.LeftMs, 1_000) };
            await call.RunAtStoresAsync(tell);
        }
        catch (KvTimeoutException)
        {
            // A store that has not heard it ends its part by itself, and the others have the view too.
        }
    }

    private static ValueTask AdmitAsync(RoutedCall call, KeyInterval range) =>
        call.AdmitAsync(new Request { ViewPage = new() { StartKey = range.Start, EndKey = range.End } });

    private static ByteString After(ByteString key) => ByteString.CopyFrom([.. key.Span, 0]);

    /// <summary>Another store may have opened the view, before this one has routed any call.</summary>
    private ValueTask FindStoresAsync() => call.RunAtStoresAsync(new RoutesOperation
    {
        WantedStoreIds = [.. parts.SelectMany(static part => part.StoreIds).Distinct()],
        StoresOnly = true,
        AcceptsStoreRoutes = true,
        TimeoutMs = call.LeftMs,
    });

    private async Task<ViewRows> ReadAsync(KeyInterval range, ByteString[]? sorted)
    {
        // One page may have the largest value.
        GatewayException.ThrowIf(call.Port.TryReserve(2 * BytesTarget) ? null : call.Port.Reject());
        await FindStoresAsync();
        var found = new ScanResponse();
        (int place, int listed, long bytes) = (0, 0, 0);
        ByteString? next = range.Start;
        while (next is not null && bytes < BytesTarget && (bytes == 0 || call.LeftMs > call.TimeoutMs / 2))
        {
            while (!ViewReader.KeysOf(parts[place]).IsBelowEnd(next))
            {
                place++;
            }

            KeyInterval left = ViewReader.KeysOf(parts[place]).And(range with { Start = next });
            ByteString[] keys = sorted is null ? [] : ViewReader.TakePage(sorted, listed, left);
            left = keys is [.., var last] ? left with { End = After(last) } : left;
            ViewPageOperation page = await ReadPageAsync(parts[place], left, keys);
            found.Rows.Add(page.Rows.Select(row => ToRow(row, page.Part)));
            bytes += page.Rows.Sum(static row => row.CalculateSize());
            next = page.NextKey is { } rest ? ByteString.CopyFrom(rest.Span) : left.End == range.End ? null : left.End;
            if (sorted is not null && next is not null)
            {
                listed += keys.Count(key => key.Span.SequenceCompareTo(next.Span) < 0);
                next = sorted.ElementAtOrDefault(listed);
            }
        }

        return new ViewRows([.. call.Charge(found).Rows], next);
    }

    private static KeyValue ToRow(ViewRow row, ViewPart part) =>
        new() { Key = row.Key, Value = row.Value, Revision = row.Revision, TtlMs = part.TtlMsOf(row) };

    private async Task<ViewPageOperation> ReadPageAsync(ViewPart part, KeyInterval range, ByteString[] keys)
    {
        var page = new ViewPageOperation
        {
            Part = part,
            Start = range.Start.Memory,
            End = range.End.Memory,
            Keys = keys,
            BytesMax = BytesTarget,
            TimeoutMs = call.LeftMs,
        };
        await call.RunAtStoresAsync(page);
        return page;
    }
}
