// Owns the stored key ring: one key for each XML element, which is written once and never replaced. Data Protection
// calls it synchronously, under a lock that every request with a cookie may wait for. So in an outage, a watched key
// ring is soon read from memory.
using System.Xml;
using System.Xml.Linq;
using Kv.Client.Core;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace Kv.Client.AspNetCore.DataProtection;

/// <param name="client">The host's client.</param>
/// <param name="prefix">The key prefix of the key ring.</param>
/// <param name="applicationStarted">Before that, as in a tool, calls wait for the client's own timeout.</param>
internal sealed class KeyRingRepository(IKvClient client, string prefix, CancellationToken applicationStarted)
    : IDeletableXmlRepository
{
    private readonly OutageBreaker _breaker = new(client, "key ring", prefix);
    private readonly Lock _lock = new();
    private long _readCount;

    // Written under the lock: the rows of the read that began last.
    private volatile List<KeyValueEntry>? _latestRows;
    private long _latestRead;

    // Written by the watch. Without one, nothing would correct a key ring that was loaded from memory.
    private volatile bool _isWatched;

    public IKvClient Client => client;

    public string Prefix => prefix;

    /// <summary>For the watch: brings the copy in memory up to date.</summary>
    public Task RefreshAsync(CancellationToken cancellationToken)
    {
        _isWatched = true;
        return ReadAsync(cancellationToken);
    }

    public IReadOnlyCollection<XElement> GetAllElements()
    {
        try
        {
            return [.. Read().Select(Parse)];
        }
        catch (KvException cause) when (OutageBreaker.IsOutage(cause) && _isWatched && _latestRows is { } rows)
        {
            return [.. rows.Select(Parse)];
        }
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        string xml = element.ToString(SaveOptions.DisableFormatting);
        Run(PutAsync, isWrite: true);

        async Task PutAsync(CancellationToken until)
        {
            string key = prefix + friendlyName;
            while (!(await client.PutIfAbsentAsync(key, xml, until).ConfigureAwait(false)).Applied)
            {
                key = $"{prefix}{friendlyName}-{Guid.NewGuid():N}";
            }
        }
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        List<StoredElement> rows = [.. Read().Select(static row => new StoredElement(row.Key, Parse(row)))];
        chooseElements(rows);

        // In this order, a revocation outlasts the keys that it revokes, also if a delete fails.
        foreach (StoredElement row in rows.Where(static row => row.DeletionOrder is not null)
            .OrderBy(static row => row.DeletionOrder))
        {
            Run(until => client.DeleteAsync(row.Key, until).AsTask(), isWrite: true);
        }

        return true;
    }

    private static XElement Parse(KeyValueEntry row)
    {
        try
        {
            using var text = new MemoryStream(row.Value.ToArray());
            using var reader = XmlReader.Create(text);
            return XElement.Load(reader);
        }
        catch (XmlException e)
        {
            // Skipping it could skip a revocation.
            throw new InvalidDataException(
                $"the key {row.KeyText} is below the prefix of the Data Protection key ring, but its value is not "
                    + $"XML: {e.Message}",
                e);
        }
    }

    private void Run(Func<CancellationToken, Task> operation, bool isWrite)
    {
        if (applicationStarted.IsCancellationRequested)
        {
            bool hasCopy = !isWrite && _isWatched && _latestRows is not null;
            _breaker.RunBriefly(
                prefix, operation, hasCopy ? OutageBreaker.FallbackPatience : _breaker.Patience, isWrite);
        }
        else
        {
            _breaker.Run(prefix, operation);
        }
    }

    private List<KeyValueEntry> Read()
    {
        List<KeyValueEntry> rows = [];
        Run(async until => rows = await ReadAsync(until).ConfigureAwait(false), isWrite: false);
        return rows;
    }

    private async Task<List<KeyValueEntry>> ReadAsync(CancellationToken cancellationToken)
    {
        long read = Interlocked.Increment(ref _readCount);
        List<KeyValueEntry> rows = await client.ScanPrefixAsync(prefix, cancellationToken)
            .ToListAsync(cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            if (read > _latestRead)
            {
                (_latestRead, _latestRows) = (read, rows);
            }
        }

        return rows;
    }

    private sealed record StoredElement(ReadOnlyMemory<byte> Key, XElement Element) : IDeletableElement
    {
        public int? DeletionOrder { get; set; }
    }
}
