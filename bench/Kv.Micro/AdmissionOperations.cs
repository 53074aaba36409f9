using System.Buffers;
using BenchmarkDotNet.Attributes;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Admission;
using Kv.Store.Sharing;

namespace Kv.Micro;

/// <summary>What a store does with each request before it executes it.</summary>
[MemoryDiagnoser]
public class AdmissionOperations
{
    private const int PutsPerMessage = 64;

    private readonly MessageShape _shape = MessageShape.Of(PipelineRequest.Descriptor, Limits.Default, []);
    private readonly FairPool _pool = new(Resource.Memory, limit: 1L << 30, "memory.bytesMax", TimeProvider.System);
    private readonly Tenant _tenant = new("caller", isUser: false);
    private readonly ReadOnlySequence<byte> _message = new(NewMessage().ToByteArray());

    [Benchmark(OperationsPerInvoke = PutsPerMessage)]
    public void CountMessage() => _shape.Count(_message);

    [Benchmark(OperationsPerInvoke = PutsPerMessage)]
    public PipelineRequest DecodeMessage() => PipelineRequest.Parser.ParseFrom(_message);

    [Benchmark]
    public void TakeAndReturnMemory()
    {
        if (_pool.TryTake(_tenant, 512))
        {
            _pool.Return(_tenant, 512);
        }
    }

    private static PipelineRequest NewMessage()
    {
        var put = new Mutation { Key = ByteString.CopyFrom(new byte[16]), Value = ByteString.CopyFrom(new byte[256]) };
        var request = new Request { Id = 1, RegionId = 2, Write = new WriteCommand { Mutations = { put } } };
        return new PipelineRequest { Requests = { Enumerable.Repeat(request, PutsPerMessage) } };
    }
}
