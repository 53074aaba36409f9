using System.Buffers;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Reads;

/// <summary>
/// Where the engine puts a stored value for a get. The value is copied only after its memory is reserved; otherwise
/// <see cref="RequestMemory.Rejection"/> is set (Memory law).
/// </summary>
internal readonly record struct ValueTarget(GetResult Result, bool ExistsOnly, RequestMemory? Memory)
{
    public static readonly ReadOnlySpanAction<byte, ValueTarget> Fill = static (stored, target) =>
    {
        ReadOnlySpan<byte> value = StoredValue.Read(stored, out ulong revision, out ulong expiry);
        GetResult result = target.Result;
        result.Found = true;
        result.Revision = revision;
        result.TtlMs = expiry;
        if (!target.ExistsOnly && target.Memory?.TryFit(target.BytesBefore + value.Length, target.BytesAfter) != false)
        {
            result.Value = ByteString.CopyFrom(value);
        }
    };

    /// <summary>What the response has before this value.</summary>
    public long BytesBefore { get; init; }

    /// <summary>What the response is expected to gain after it.</summary>
    public long BytesAfter { get; init; }
}
