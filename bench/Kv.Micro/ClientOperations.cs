using BenchmarkDotNet.Attributes;
using Kv.Client;
using Kv.Client.Testing;

namespace Kv.Micro;

/// <summary>What the client itself costs: the store behind it is a dictionary, and there is no network.</summary>
[MemoryDiagnoser]
public class ClientOperations : IDisposable
{
    private const int Keys = 1_000;

    private readonly KvFake _fake = new();
    private readonly byte[][] _keys = [.. Enumerable.Range(0, Keys).Select(static i => BitConverter.GetBytes((long)i))];
    private readonly byte[] _value = new byte[256];
    private int _next;

    private byte[] NextKey => _keys[_next = (_next + 1) % Keys];

    [GlobalSetup]
    public async Task FillAsync()
    {
        foreach (byte[] key in _keys)
        {
            await _fake.Client.PutAsync(key, _value);
        }
    }

    [Benchmark]
    public async Task<byte[]?> Get() => await _fake.Client.GetAsync(NextKey);

    [Benchmark]
    public async Task<ulong> Put() => (await _fake.Client.PutAsync(NextKey, _value)).Revision;

    [Benchmark]
    public async Task<int> MultiGetOf10() =>
        (await _fake.Client.MultiGetAsync([.. _keys.Take(10).Select(static key => (KvBytes)key)])).Count;

    [Benchmark]
    public async Task<int> ScanOf100()
    {
        int rows = 0;
        await foreach (KeyValueEntry _ in _fake.Client.ScanAsync(new ScanOptions { Limit = 100 }))
        {
            rows++;
        }

        return rows;
    }

    [GlobalCleanup]
    public void Dispose()
    {
        _fake.Dispose();
        GC.SuppressFinalize(this);
    }
}
