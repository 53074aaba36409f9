using System.Buffers.Binary;
using BenchmarkDotNet.Attributes;
using Kv.Engine;
using Kv.Engine.RocksDb;

namespace Kv.Micro;

/// <summary>RocksDB alone, as apply and reads use it. Its keys start in one table, as a snapshot brings them.</summary>
[MemoryDiagnoser]
public class EngineOperations : IDisposable
{
    private const int PutsPerBatch = 64;
    private const int RowsPerScan = 100;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kvmicro-");
    private readonly Random _random = new(1);
    private readonly byte[] _key = new byte[16];
    private readonly byte[] _value = new byte[256];
    private RocksDbEngine? _engine;
    private IEngineBatch? _batch;

    [Params(100_000, 1_000_000)]
    public int Keys { get; set; }

    private byte[] AnyKey => KeyOf(_random.Next(Keys - RowsPerScan));

    [GlobalSetup]
    public void Fill()
    {
        string table = Path.Combine(_folder.FullName, "table");
        _engine = RocksDbEngine.Open(
            new RocksDbEngineOptions { Folder = Path.Combine(_folder.FullName, "engine"), CreateIfMissing = true });
        using (IEngineTableWriter writer = _engine.NewTableWriter(table))
        {
            for (int number = 0; number < Keys; number++)
            {
                _random.NextBytes(_value);
                writer.Put(KeyOf(number), _value);
            }

            writer.Finish();
        }

        _engine.IngestTable(ColumnFamily.Data, table);
        _batch = _engine.NewBatch();
    }

    /// <summary>The batch sorts its puts before RocksDB gets them.</summary>
    [Benchmark(OperationsPerInvoke = PutsPerBatch)]
    public void Put()
    {
        for (int i = 0; i < PutsPerBatch; i++)
        {
            _batch!.Put(ColumnFamily.Data, AnyKey, _value);
        }

        _engine!.Write(_batch!, sync: false);
        _batch!.Clear();
    }

    [Benchmark]
    public bool Get() => _engine!.TryRead(ColumnFamily.Data, AnyKey, 0, static (_, _) => { });

    [Benchmark(OperationsPerInvoke = RowsPerScan)]
    public long ScanRow()
    {
        long bytes = 0;
        using IEngineIterator rows = _engine!.Iterate(ColumnFamily.Data, AnyKey, end: null);
        rows.SeekToFirst();
        for (int i = 0; i < RowsPerScan; i++)
        {
            bytes += rows.Value.Length;
            rows.Next();
        }

        return bytes;
    }

    [GlobalCleanup]
    public void Dispose()
    {
        _batch?.Dispose();
        _engine?.Dispose();
        _folder.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    private byte[] KeyOf(int number)
    {
        BinaryPrimitives.WriteInt64BigEndian(_key.AsSpan(8), number);
        return _key;
    }
}
