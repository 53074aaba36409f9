using Kv.Client;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;

namespace Kv.Ctl.Data;

/// <summary>The rows of a view, with their sequences.</summary>
internal sealed class ViewRows(ProgressingView source, DateTimeOffset openedAt) : IRowSource
{
    public IReadOnlyList<byte[]> RegionStarts =>
        [.. source.View.Regions.Select(static one => one.Range.Start.ToArray())];

    public IAsyncEnumerable<KeyValueRow> ReadAsync(ScanRange part, CancellationToken cancellationToken) =>
        source.View.ReadRowsAsync(new KvRange(part.Start, part.End), cancellationToken).Select(ToRow);

    public ValueTask DisposeAsync() => source.DisposeAsync();

    private KeyValueRow ToRow(KvViewRow row) => new(row.Key, row.Value ?? default)
    {
        Expires = LeasedRows.AsData(row, openedAt).Expires,
        Sequence = row.Sequence,
        IsAbsent = row.Value is null,
    };
}
