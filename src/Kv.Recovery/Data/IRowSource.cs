namespace Kv.Recovery.Data;

/// <summary>The rows of a range, which can be read in parts side by side.</summary>
internal interface IRowSource : IAsyncDisposable
{
    /// <summary>The first keys of the range's regions, in order.</summary>
    IReadOnlyList<byte[]> RegionStarts { get; }

    /// <summary>Reads a part of the range forwards.</summary>
    IAsyncEnumerable<KeyValueRow> ReadAsync(ScanRange part, CancellationToken cancellationToken);
}
