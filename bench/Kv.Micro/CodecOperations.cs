using BenchmarkDotNet.Attributes;
using Google.Protobuf;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Micro;

/// <summary>A put on its way into a raft entry, and out of it on every replica.</summary>
[MemoryDiagnoser]
public class CodecOperations
{
    private const int PutsPerEntry = 64;

    private readonly CommandIdentity _identity = new(new SessionId(1, 2), Sequence: 3, Stamp: 4, 0);
    private readonly byte[][] _keys = [new byte[17]];
    private readonly Mutation[] _put = [new() { Value = ByteString.CopyFrom(new byte[256]) }];
    private readonly byte[][] _commands;
    private readonly byte[] _entry;

    public CodecOperations()
    {
        _commands = [.. Enumerable.Range(0, PutsPerEntry).Select(_ => EncodePut())];
        _entry = EncodeEntry();
    }

    [Benchmark]
    public byte[] EncodePut() => EntryCodec.EncodeWrite(_identity, _keys, _put);

    [Benchmark(OperationsPerInvoke = PutsPerEntry)]
    public byte[] EncodeEntry() => EntryCodec.EncodeEntry(regionVersion: 1, regionTime: 2, _commands);

    [Benchmark(OperationsPerInvoke = PutsPerEntry)]
    public long DecodeEntry()
    {
        long bytes = 0;
        var entry = new EntryReader(_entry);
        while (entry.TryRead(out CommandReader command))
        {
            while (command.TryRead(out CommandMutation mutation))
            {
                bytes += mutation.Value.Length;
            }
        }

        return bytes;
    }
}
