using System.Text;
using Kv.Client;

namespace Kv.Cluster.Tests.Races;

/// <summary>The read paths of the .NET client.</summary>
internal sealed class ClientReads(KvClient client, string port)
{
    private static readonly GetOptions ByReadIndex = new() { Mode = KvReadMode.ReadIndex };
    private static readonly GetOptions Nearest = new() { From = KvReadFrom.Nearest };
    private static readonly GetOptions Stale =
        Nearest with { MaxStaleness = TimeSpan.FromMilliseconds(ReadPath.StalenessMs) };

    public ReadPath[] Paths() =>
    [
        new($"{port} get", target => GetAsync(target, options: null)),
        new($"{port} get by ReadIndex", target => GetAsync(target, ByReadIndex)),
        new($"{port} nearest get", target => GetAsync(target, Nearest)),
        new($"{port} stale get", target => GetAsync(target, Stale)) { IsStale = true },
        new($"{port} exists", ExistsAsync),
        new($"{port} multi-get", MultiGetAsync),
        new($"{port} scan", target => ScanAsync(target, reverse: false)),
        new($"{port} reverse scan", target => ScanAsync(target, reverse: true)),
        new($"{port} transaction get", TransactionGetAsync),
        new($"{port} transaction scan", TransactionScanAsync),
        new($"{port} view get", ViewGetAsync),
        new($"{port} view scan", ViewScanAsync),
    ];

    private static KvRange RangeOf(ReadTarget target) => KvRange.Prefix(target.Group.Start);

    private static string?[] ValuesOf(ReadTarget target, IEnumerable<KeyValueEntry> rows, bool reverse = false) =>
        target.Group.ValuesOf(rows.Select(static row => (row.KeyText, row.ValueText)), reverse);

    private async Task<string?> GetAsync(ReadTarget target, GetOptions? options) =>
        await client.GetTextAsync(target.Key, options, target.Token);

    private async Task<string?> ExistsAsync(ReadTarget target) =>
        await client.ExistsAsync(target.Key, options: null, target.Token) ? KeyStates.Present : null;

    private async Task<string?[]> MultiGetAsync(ReadTarget target) =>
    [
        .. (await client.MultiGetAsync(target.Group.Names, options: null, target.Token))
            .Select(static one => one is { } found ? Encoding.UTF8.GetString(found.Value) : null),
    ];

    private async Task<string?[]> ScanAsync(ReadTarget target, bool reverse)
    {
        var options = new ScanOptions { Prefix = target.Group.Start, Reverse = reverse };
        return ValuesOf(target, await client.ScanAsync(options, target.Token).ToListAsync(target.Token), reverse);
    }

    private Task<string?> TransactionGetAsync(ReadTarget target) =>
        client.TransactAsync(async tx => await tx.GetTextAsync(target.Key), target.Token);

    private async Task<string?[]> TransactionScanAsync(ReadTarget target) =>
        ValuesOf(target, await client.TransactAsync(async tx => await tx.ScanAsync(RangeOf(target)), target.Token));

    private async Task<string?> ViewGetAsync(ReadTarget target)
    {
        await using KvView view = await client.OpenViewAsync(RangeOf(target), options: null, target.Token);
        return await view.GetTextAsync(target.Key, target.Token);
    }

    private async Task<string?[]> ViewScanAsync(ReadTarget target)
    {
        await using KvView view = await client.OpenViewAsync(RangeOf(target), options: null, target.Token);
        return ValuesOf(target, await view.ScanAsync(target.Token).ToListAsync(target.Token));
    }
}
