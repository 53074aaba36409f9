using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Scans;

/// <summary>One row of <see cref="ScanRows"/>. Its bytes keep those of its neighbours in memory.</summary>
public readonly record struct ScanRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, ulong Revision, ulong TtlMs)
{
    public KeyValue ToMessage() => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(Key),
        Value = UnsafeByteOperations.UnsafeWrap(Value),
        Revision = Revision,
        TtlMs = TtlMs,
    };
}
