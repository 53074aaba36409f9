using System.Runtime.CompilerServices;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.Scans;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;
using Kv.Recovery.Transfer;
using ScanRange = Kv.Recovery.Data.ScanRange;

namespace Kv.Ctl.Data;

/// <summary>The data of a real cluster.</summary>
internal sealed class ClientData : IKvData
{
    private readonly KvClient _client;

    private ClientData(KvClient client) => _client = client;

    public int ValueBytesMax => _client.Limits.ValueBytesMax;

    public IKvClient Client => _client;

    private DateTimeOffset Now => _client.Options.Clock.GetUtcNow();

    public static async ValueTask<IKvData> OpenAsync(
        ConnectionSettings settings, CancellationToken cancellationToken) =>
        new ClientData(await KvClient.ConnectAsync(settings.ToOptions(), cancellationToken));

    public async ValueTask<ReadOnlyMemory<byte>?> GetAsync(
        ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        // Spelled out: a null array converts to empty memory, which is a value.
        byte[]? value = await _client.GetAsync(key, cancellationToken: cancellationToken);
        return value is null ? default(ReadOnlyMemory<byte>?) : new ReadOnlyMemory<byte>(value);
    }

    public async ValueTask PutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        await _client.PutAsync(key, value, cancellationToken);

    public async ValueTask PutManyAsync(IEnumerable<KeyValueRow> rows, CancellationToken cancellationToken)
    {
        var batch = new WriteBatch();
        foreach (KeyValueRow row in rows)
        {
            PutOptions? options =
                row.Expires is { } end ? new PutOptions { TimeToLive = RemainingTtl.Capped(end - Now) } : null;
            batch.Put(KvBytes.Frozen(row.Key), KvBytes.Frozen(row.Value), options);
        }

        await _client.BatchAsync(batch, cancellationToken);
    }

    public async ValueTask PutExpiringAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan timeToLive,
        CancellationToken cancellationToken) =>
        await _client.PutAsync(key, value, new PutOptions { TimeToLive = timeToLive }, cancellationToken);

    public ValueTask<long> AddAsync(ReadOnlyMemory<byte> key, long by, CancellationToken cancellationToken) =>
        _client.AddAsync(key, by, options: null, cancellationToken);

    public ValueTask<long> AppendAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> more, CancellationToken cancellationToken) =>
        _client.AppendAsync(key, more, cancellationToken);

    public Task TransactAsync(Func<KvTransaction, Task> work, CancellationToken cancellationToken) =>
        _client.TransactAsync(work, cancellationToken);

    public async ValueTask DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        await _client.DeleteAsync(key, cancellationToken);

    public ValueTask<bool> ExistsAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        _client.ExistsAsync(key, cancellationToken: cancellationToken);

    public ValueTask<IReadOnlyList<ValueWithRevision?>> GetManyAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken) =>
        _client.MultiGetAsync(keys, cancellationToken: cancellationToken);

    public ValueTask<ConditionalReceipt> PutIfAsync(
        ReadOnlyMemory<byte> key,
        KvExpectation expected,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken) => expected == KvExpectation.Absent
            ? _client.PutIfAbsentAsync(key, value, cancellationToken)
            : _client.CompareAndPutAsync(key, expected, value, cancellationToken);

    public ValueTask<ConditionalReceipt> DeleteIfAsync(
        ReadOnlyMemory<byte> key, KvExpectation expected, CancellationToken cancellationToken) =>
        _client.CompareAndDeleteAsync(key, expected, cancellationToken);

    public ValueTask<ValueWithRevision?> GetAndPutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        _client.GetAndPutAsync(key, value, cancellationToken);

    public ValueTask<DeleteRangeResult> DeleteRangeAsync(ScanRange range, CancellationToken cancellationToken) =>
        range.IsEmpty
            ? ValueTask.FromResult(new DeleteRangeResult { RegionCount = 0, Next = default, Finished = true })
            : _client.DeleteRangeAsync(KvRange.OpenWhereEmpty(range.Start, range.End), cancellationToken);

    public ValueTask<SequenceBlock> NextSequenceAsync(
        ReadOnlyMemory<byte> key, long count, CancellationToken cancellationToken) =>
        _client.NextSequenceAsync(key, count, cancellationToken);

    public ValueTask<long> GetSequenceAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        _client.GetSequenceAsync(key, cancellationToken);

    public ValueTask<long> ResetSequenceAsync(
        ReadOnlyMemory<byte> key, long next, CancellationToken cancellationToken) =>
        _client.ResetSequenceAsync(key, next, cancellationToken);

    public async IAsyncEnumerable<KeyValueRow> ScanAsync(
        ScanRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (range.IsEmpty)
        {
            yield break;
        }

        var options = new ScanOptions
        {
            Start = range.Start,
            End = range.End ?? ReadOnlyMemory<byte>.Empty,
            Reverse = range.Reverse,
            KeysOnly = range.KeysOnly,
            Limit = range.Limit == 0 ? null : range.Limit,
        };
        await foreach (ScannedPage page in ScanPages.ReadAsync(_client, options, cancellationToken))
        {
            foreach (ScanRow row in page.Rows)
            {
                yield return new KeyValueRow(row.Key, row.Value)
                {
                    Expires = page.ReadAt + Results.ToTimeToLive(row.TtlMs),
                };
            }
        }
    }

    public ValueTask<long> CountAsync(ScanRange range, CancellationToken cancellationToken) =>
        range.IsEmpty ? default : _client.CountAsync(new KvRange(range.Start, range.End), cancellationToken);

    public async Task<IRowSource> OpenViewAsync(
        ScanRange range, bool isPerRegion, TransferCounters counters, CancellationToken cancellationToken) =>
        new ViewRows(
            await ProgressingView.OpenAsync(
                _client, new KvRange(range.Start, range.End), isPerRegion, counters, _client.Options.Clock,
                cancellationToken),
            Now);

    public async ValueTask<IReadOnlyList<byte[]>> RegionStartsAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<KvRegionInfo> regions = await _client.RegionsAsync(cancellationToken);
        return [.. regions.Select(static region => region.StartKey.ToArray())];
    }

    public ValueTask<IReadOnlyList<byte[]>> RegionStartsAsync(ScanRange range, CancellationToken cancellationToken) =>
        RegionBounds.FindAsync(_client, new KvRange(range.Start, range.End), cancellationToken);

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
