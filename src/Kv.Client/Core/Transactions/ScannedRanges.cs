// Owns the ranges that a transaction has scanned, and which keys it has found to exist. Invariant: unless the
// transaction is doomed, those of them that lie in the ranges are exactly the rows that it has scanned.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

internal sealed class ScannedRanges(IEnumerable<ByteString> present)
{
    private readonly SortedSet<ReadOnlyMemory<byte>> _present =
        new(present.Select(static key => key.Memory), KeyOrder.Instance);

    private long _bytes;

    /// <summary>What the results depend on.</summary>
    public KeyRanges Protected { get; } = new();

    /// <inheritdoc cref="TransactionScan.Requested"/>
    public KeyRanges Requested { get; } = new();

    public HashSet<ByteString> ExpiringRows { get; } = new(SeededKeys.Comparer);

    public int RowCount { get; private set; }

    public int PageCount { get; private set; }

    /// <summary>A get has found a key for the first time. False = a scan has not.</summary>
    public bool NotePresent(ByteString key)
    {
        _present.Add(key.Memory);
        return !Protected.Contains(key);
    }

    /// <summary>Throws if the transaction would exceed a limit with this scan, which then does not count.</summary>
    public void Count(IScanResult scan)
    {
        List<KeyValue> added = scan.Stored.FindAll(row => !Protected.Contains(row.Key));
        long bytes = _bytes + added.Sum(static row => (long)row.Key.Length + row.Value.Length);
        if (ScanLimits.Check(Protected.CountWith(scan.Protected), RowCount + added.Count, bytes) is { } exceeded)
        {
            throw exceeded;
        }

        (RowCount, _bytes) = (RowCount + added.Count, bytes);
    }

    /// <summary>Takes a scan whose rows were noted. Returns the keys that an earlier read has found and it has not.
    /// </summary>
    public IEnumerable<ByteString> Add(IScanResult scan)
    {
        KeyInterval range = scan.Protected;
        PageCount += scan.PageCount;
        Protected.Add(range);
        Requested.Add(scan.Requested);
        ExpiringRows.UnionWith(scan.Stored.Where(static row => row.TtlMs > 0).Select(static row => row.Key));
        ByteString[] missing =
        [
            .. _present.GetViewBetween(range.Start.Memory, range.End.Memory)
                .Select(UnsafeByteOperations.UnsafeWrap)
                .Where(range.Contains)
                .Except(scan.Stored.Select(static row => row.Key), SeededKeys.Comparer),
        ];

        // The transaction is doomed, and a later scan need not find that again.
        Array.ForEach(missing, key => _present.Remove(key.Memory));
        return missing;
    }
}
