// Owns an open view on the side of its reader: tells the stores every few seconds that it is needed, and at the end
// that it is not. Invariant: what it returns is of the moments at which its regions were opened, or it throws.
using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// A snapshot read of a key range, opened by <see cref="KvClient.OpenViewAsync"/>. It can be read repeatedly while
/// writes continue. Dispose it soon, since the stores keep overwritten data on disk until then. This type is
/// thread-safe.
/// </summary>
public sealed class KvView : IAsyncDisposable
{
    /// <summary>Stores let go of a view after 20 s without a word.</summary>
    private static readonly TimeSpan KeepInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CloseTime = TimeSpan.FromSeconds(1);

    private readonly KvClient _client;
    private readonly IReadOnlyList<ViewPart> _parts;
    private readonly ViewReader _reader;
    private readonly CancellationTokenSource _closing = new();
    private readonly Task _keeping;
    private KeyPrefix _prefix;
    private int _isClosed;

    internal KvView(KvClient client, KvRange range, IReadOnlyList<ViewPart> parts)
    {
        _client = client;
        _parts = parts;
        _reader = new ViewReader(parts, client.ReadAhead, ReadPageAsync);
        Range = range;
        Regions =
        [
            .. parts.Select(static part => new KvViewRegion(
                part.Region.Id, KvRange.OpenWhereEmpty(part.Start, part.End), part.Revision,
                ViewReader.TimeOf(part.RegionTime))
            {
                DataVersion = part.DataVersion,
            }),
        ];
        _keeping = KeepAsync();
    }

    /// <summary>Gets the key range of the view.</summary>
    public KvRange Range { get; private set; }

    /// <summary>Gets the view's regions, in key order and without gaps.</summary>
    public IReadOnlyList<KvViewRegion> Regions { get; private set; }

    /// <summary>
    /// Gets the position from which a watch delivers the changes after this view. It may deliver a transaction again
    /// that was committing when the view opened.
    /// </summary>
    public KvCursor Cursor => _reader.Cursor;

    /// <summary>Reads the rows of this view, whose keys are those of the cluster, without a prefix removed.</summary>
    internal ViewReader Reader => _reader;

    /// <summary>Reads many values as they were when the view was opened.</summary>
    /// <param name="keys">The keys, which may repeat.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The values in the order of the keys; null for a key that did not exist.</returns>
    /// <exception cref="KvInvalidRequestException">A key is empty or outside <see cref="Range"/>.</exception>
    /// <exception cref="KvViewLostException">No store has this part of the view any more.</exception>
    public async ValueTask<IReadOnlyList<byte[]?>> MultiGetAsync(
        IReadOnlyList<KvBytes> keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isClosed) == 1, this);
        ByteString[] listed = [.. keys.Select(key => ByteString.CopyFrom(_prefix.Add(RequireInside(key).AsMemory())))];
        Dictionary<ByteString, ByteString> found = [];
        await foreach (ViewRow row in
            _reader.ReadKeysAsync(listed, sequences: false, cancellationToken).ConfigureAwait(false))
        {
            found[row.Key] = row.Value;
        }

        return [.. listed.Select(key => found.GetValueOrDefault(key)?.ToByteArray())];
    }

    /// <summary>Reads a value as it was when the view was opened.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The value, or null if the key did not exist.</returns>
    /// <exception cref="KvInvalidRequestException">The key is empty or outside <see cref="Range"/>.</exception>
    /// <exception cref="KvViewLostException">No store has this part of the view any more.</exception>
    public async ValueTask<byte[]?> GetAsync(KvBytes key, CancellationToken cancellationToken = default)
    {
        byte[] own = RequireInside(key);
        return await ScanAsync(new KvRange(own, (byte[])[.. own, 0]), cancellationToken)
            .FindAsync(static row => row.Value.ToArray(), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Reads a value as UTF-8 text, as it was when the view was opened.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The value, or null if the key did not exist.</returns>
    /// <exception cref="KvInvalidRequestException">The key is empty or outside <see cref="Range"/>.</exception>
    /// <exception cref="KvViewLostException">No store has this part of the view any more.</exception>
    public async ValueTask<string?> GetTextAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        await GetAsync(key, cancellationToken).ConfigureAwait(false) is { } value
            ? Encoding.UTF8.GetString(value)
            : null;

    /// <inheritdoc cref="ScanAsync(KvRange, CancellationToken)"/>
    public IAsyncEnumerable<KeyValueEntry> ScanAsync(CancellationToken cancellationToken) =>
        ScanAsync(KvRange.All, cancellationToken);

    /// <inheritdoc cref="ReadRowsAsync(KvRange, CancellationToken)"/>
    public IAsyncEnumerable<KvViewRow> ReadRowsAsync(CancellationToken cancellationToken) =>
        ReadRowsAsync(KvRange.All, cancellationToken);

    /// <summary>Scans the keys of the view, in order.</summary>
    /// <param name="range">Narrows the scan; the default is the whole view.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rows.</returns>
    /// <exception cref="KvViewLostException">No store has this part of the view any more.</exception>
    public async IAsyncEnumerable<KeyValueEntry> ScanAsync(
        KvRange range = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach ((ViewPart part, ViewRow row) in ReadAsync(range, sequences: false, cancellationToken)
            .ConfigureAwait(false))
        {
            yield return new KeyValueEntry(_prefix.Remove(row.Key.Memory), row.Value.Memory, row.Revision)
            {
                TimeToLive = Results.ToTimeToLive(part.TtlMsOf(row)),
            };
        }
    }

    /// <summary>
    /// Scans the keys of the view with their expiry, lease and sequence, in order, as a backup needs them.
    /// </summary>
    /// <param name="range">Narrows the scan; the default is the whole view.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rows.</returns>
    /// <exception cref="KvViewLostException">No store has this part of the view any more.</exception>
    public async IAsyncEnumerable<KvViewRow> ReadRowsAsync(
        KvRange range = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach ((_, ViewRow row) in ReadAsync(range, sequences: true, cancellationToken).ConfigureAwait(false))
        {
            yield return ViewReader.Convert(row, _prefix);
        }
    }

    /// <summary>Closes the view, so that the stores can free its data. An unreachable store is not an error.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 1)
        {
            return;
        }

        await _closing.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(false);
        using var late = new CancellationTokenSource(CloseTime, _client.Options.Clock);
        await TellAsync(keeps: false, late.Token).ConfigureAwait(false);
        _closing.Dispose();
    }

    /// <summary>Shows the keys of this view without a further prefix. Called before its reader gets it.</summary>
    internal KvView Below(KeyPrefix prefix)
    {
        _prefix = _prefix.Then(prefix);
        Range = prefix.Remove(Range);
        Regions = [.. Regions.Select(region => region with { Range = prefix.Remove(region.Range) })];
        return this;
    }

    private byte[] RequireInside(KvBytes key)
    {
        byte[] own = key.NotNull().ToArray();
        return own.Length > 0 && Range.Contains(own)
            ? own
            : throw new KvInvalidRequestException("key", $"key: {KeyText.Of(own)} is outside the range of the view");
    }

    private IAsyncEnumerable<(ViewPart Part, ViewRow Row)> ReadAsync(
        KvRange range, bool sequences, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isClosed) == 1, this);
        return _reader.ReadRangeAsync(_prefix.Add(range), sequences, cancellationToken);
    }

    private async ValueTask<ViewPageOperation> ReadPageAsync(
        ViewPageOperation page, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isClosed) == 1, this);
        await _client.RunAsync(page, cancellationToken).ConfigureAwait(false);
        return page;
    }

    private async Task KeepAsync()
    {
        while (!_closing.IsCancellationRequested)
        {
            await Task.Delay(KeepInterval, _client.Options.Clock, _closing.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!_closing.IsCancellationRequested)
            {
                await TellAsync(keeps: true, _closing.Token).ConfigureAwait(false);
            }
        }
    }

    private async ValueTask TellAsync(bool keeps, CancellationToken cancellationToken)
    {
        try
        {
            await _client.RunAsync(new TellViewOperation(_parts, keeps), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception cause) when (cause is KvException or OperationCanceledException)
        {
            // Who did not hear it lets go of the view by itself.
        }
    }
}
