using System.Text.Json;
using Google.Protobuf;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>The raw values that follow the JSON of a packed batch, in the order of its calls.</summary>
internal sealed class RawValues(ReadOnlyMemory<byte> bytes)
{
    /// <summary>The field of a call that has the length of its value.</summary>
    public const string Field = "raw";

    private ReadOnlyMemory<byte> _rest = bytes;

    /// <summary>Null = the call has none. A wrong length fails all calls, since it shifts the later values.</summary>
    public ByteString? TakeFor(JsonElement call)
    {
        if (call.ValueKind != JsonValueKind.Object || !call.TryGetProperty(Field, out JsonElement field))
        {
            return null;
        }

        if (field.ValueKind != JsonValueKind.Number || !field.TryGetUInt32(out uint length) || length > _rest.Length)
        {
            throw GatewayException.Invalid(
                $"raw must be the length of a value that follows a packed batch's line; {_rest.Length} bytes are left");
        }

        ByteString value = UnsafeByteOperations.UnsafeWrap(_rest[..(int)length]);
        _rest = _rest[(int)length..];
        return value;
    }

    public void RequireAllTaken()
    {
        if (!_rest.IsEmpty)
        {
            throw GatewayException.Invalid($"the last {_rest.Length} bytes of the body are the raw value of no call");
        }
    }
}
