using Kv.Recovery.Data;

namespace Kv.Ctl.Transfer;

/// <summary>The rows of plain scans, which need no view. Each page has its own moment, and no sequences.</summary>
internal sealed class ScannedRows(IKvData data, IReadOnlyList<byte[]> regionStarts) : IRowSource
{
    public IReadOnlyList<byte[]> RegionStarts => regionStarts;

    public IAsyncEnumerable<KeyValueRow> ReadAsync(ScanRange part, CancellationToken cancellationToken) =>
        data.ScanAsync(part, cancellationToken);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
