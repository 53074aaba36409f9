using BenchmarkDotNet.Attributes;
using Kv.Base;
using Kv.Engine.Files;
using Kv.Engine.Log;

namespace Kv.Micro;

/// <summary>One synced write of the raft log, with an entry for each of some regions.</summary>
[MemoryDiagnoser]
public class LogOperations : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kvmicro-");
    private readonly LogBatch _batch = new();
    private readonly byte[] _data = new byte[330];
    private SharedLog? _log;
    private ulong _index;

    [Params(1, 64)]
    public int Regions { get; set; }

    [GlobalSetup]
    public void Open()
    {
        _log = SharedLog.Open(new PosixFileSystem(), _folder.FullName, SharedLogOptions.Default with { LogId = 1 });
        for (ulong region = 1; region <= (ulong)Regions; region++)
        {
            _batch.Reset(region, index: 0, term: 0);
        }

        _log.Write(_batch);
    }

    [Benchmark]
    public void Append()
    {
        _batch.Clear();
        LogEntry[] entries = [new(++_index, Term: 1, Kind: 0, _data, Crc32C.Compute(_data))];
        for (ulong region = 1; region <= (ulong)Regions; region++)
        {
            _batch.Append(region, entries);
        }

        _log!.Write(_batch);
    }

    [GlobalCleanup]
    public void Dispose()
    {
        _log?.Dispose();
        _folder.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }
}
