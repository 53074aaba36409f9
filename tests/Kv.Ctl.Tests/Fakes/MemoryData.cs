using System.Runtime.CompilerServices;
using Kv.Base;
using Kv.Client;
using Kv.Client.Testing;
using Kv.Recovery.Data;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Tests.Fakes;

/// <summary>A cluster's data as a sorted map, with failures on demand.</summary>
internal sealed partial class MemoryData : IKvData
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<byte[], byte[]> _rows = new(KeyOrder.Instance);
    private int _underWay;

    /// <summary>Called before each put; what it throws the put throws, and nothing is written.</summary>
    public Func<byte[], byte[], ValueTask>? BeforePut { get; set; }

    public int LargestBatch { get; private set; }

    /// <summary>Called before each row of a scan is handed out.</summary>
    public Action<byte[]>? BeforeRow { get; set; }

    public int ValueBytesMax { get; set; } = 1024 * 1024;

    public List<byte[]> RegionStarts { get; } = [[]];

    /// <summary>Keys in the order in which their puts were acknowledged.</summary>
    public List<byte[]> Acknowledged { get; } = [];

    public int MostUnderWay { get; private set; }

    /// <summary>Has data of its own.</summary>
    public IKvClient Client => Transactions.Client;

    public bool IsDisposed { get; private set; }

    /// <summary>What transactions work on.</summary>
    public KvFake Transactions { get; } = new();

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _rows.Count;
            }
        }
    }

    public byte[]? this[string key]
    {
        get
        {
            lock (_lock)
            {
                return _rows.GetValueOrDefault(System.Text.Encoding.UTF8.GetBytes(key));
            }
        }

        set
        {
            lock (_lock)
            {
                _rows[System.Text.Encoding.UTF8.GetBytes(key)] = value!;
            }
        }
    }

    public void Set(byte[] key, byte[] value)
    {
        lock (_lock)
        {
            _rows[key] = value;
        }
    }

    public List<(byte[] Key, byte[] Value)> Rows()
    {
        lock (_lock)
        {
            return _rows.Select(row => (row.Key, row.Value)).ToList();
        }
    }

    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        Check(key, default);
        lock (_lock)
        {
            return ValueTask.FromResult(
                _rows.TryGetValue(key.ToArray(), out byte[]? value) ? new ReadOnlyMemory<byte>(value)
                    : default(ReadOnlyMemory<byte>?));
        }
    }

    public async ValueTask PutManyAsync(IEnumerable<KeyValueRow> rows, CancellationToken cancellationToken)
    {
        LargestBatch = Math.Max(LargestBatch, rows.Count());
        foreach (KeyValueRow row in rows)
        {
            await (row.Expires is { } end
                ? PutExpiringAsync(
                    row.Key, row.Value, RemainingTtl.Capped(end - DateTimeOffset.UtcNow), cancellationToken)
                : PutAsync(row.Key, row.Value, cancellationToken));
        }
    }

    public async ValueTask PutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        Check(key, value);
        lock (_lock)
        {
            _underWay++;
            MostUnderWay = Math.Max(MostUnderWay, _underWay);
        }

        try
        {
            if (BeforePut is { } before)
            {
                await before(key.ToArray(), value.ToArray());
            }

            cancellationToken.ThrowIfCancellationRequested();
            lock (_lock)
            {
                _rows[key.ToArray()] = value.ToArray();
                Acknowledged.Add(key.ToArray());
            }
        }
        finally
        {
            lock (_lock)
            {
                _underWay--;
            }
        }
    }

    public ValueTask DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        Check(key, default);
        lock (_lock)
        {
            _rows.Remove(key.ToArray());
        }

        return ValueTask.CompletedTask;
    }

    public async IAsyncEnumerable<KeyValueRow> ScanAsync(
        ScanRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IEnumerable<(byte[] Key, byte[] Value)> rows = Rows().Where(row =>
            KeyOrder.Instance.Compare(row.Key, range.Start) >= 0
            && (range.End is null || KeyOrder.Instance.Compare(row.Key, range.End) < 0));
        rows = range.Reverse ? rows.Reverse() : rows;
        rows = range.Limit > 0 ? rows.Take((int)range.Limit) : rows;
        foreach ((byte[] key, byte[] value) in rows)
        {
            await Task.Yield();
            cancellationToken.ThrowIfCancellationRequested();
            BeforeRow?.Invoke(key);
            yield return new KeyValueRow(key, range.KeysOnly ? default : value)
            {
                Expires = Ends.TryGetValue(System.Text.Encoding.UTF8.GetString(key), out DateTimeOffset end)
                    ? end
                    : null,
            };
        }
    }

    public ValueTask<long> CountAsync(ScanRange range, CancellationToken cancellationToken) =>
        ScanAsync(range, cancellationToken).LongCountAsync(cancellationToken);

    public Task<IRowSource> OpenViewAsync(
        ScanRange range, bool isPerRegion, TransferCounters counters, CancellationToken cancellationToken) =>
        Task.FromResult<IRowSource>(new AllRows(this));

    private sealed class AllRows(MemoryData data) : IRowSource
    {
        public IReadOnlyList<byte[]> RegionStarts => data.RegionStarts;

        public IAsyncEnumerable<KeyValueRow> ReadAsync(ScanRange part, CancellationToken cancellationToken) =>
            data.ReadAllAsync(part, cancellationToken);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private async IAsyncEnumerable<KeyValueRow> ReadAllAsync(
        ScanRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var rows = new SortedDictionary<byte[], KeyValueRow>(KeyOrder.Instance);
        foreach ((string hex, long next) in _sequences)
        {
            byte[] key = Convert.FromHexString(hex);
            if (new KvRange(range.Start, range.End).Contains(key))
            {
                rows[key] = new KeyValueRow(key, default) { Sequence = next, IsAbsent = true };
            }
        }

        await foreach (KeyValueRow row in ScanAsync(range, cancellationToken))
        {
            byte[] key = row.Key.ToArray();
            rows[key] = row with { Sequence = rows.TryGetValue(key, out KeyValueRow known) ? known.Sequence : null };
        }

        foreach (KeyValueRow row in rows.Values)
        {
            yield return row;
        }
    }

    public ValueTask<IReadOnlyList<byte[]>> RegionStartsAsync(CancellationToken cancellationToken) =>
        ValueTask.FromResult<IReadOnlyList<byte[]>>(RegionStarts);

    public ValueTask DisposeAsync()
    {
        IsDisposed = true;
        return ValueTask.CompletedTask;
    }

    private void Check(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        if (key.IsEmpty)
        {
            throw new KvInvalidRequestException("key", "the key is empty; a key has 1 to 8192 bytes");
        }

        if (value.Length > ValueBytesMax)
        {
            throw new KvInvalidRequestException(
                "value", $"the value has {value.Length} bytes, more than {ValueBytesMax}");
        }
    }
}
