using System.Buffers;
using System.Text.Json;
using Google.Protobuf;

namespace Kv.Server.Http.Api;

/// <summary>One line of a response.</summary>
/// <param name="Fields">Writes the fields of its JSON object.</param>
/// <param name="Raw">In a packed response, the bytes that follow the line; null = none do.</param>
internal sealed record ResultLine(Action<Utf8JsonWriter> Fields, ByteString? Raw = null)
{
    /// <summary>Of a response whose lines may be followed by as many bytes as their field raw says.</summary>
    public const string PackedMediaType = "application/x-kv-packed-json";

    /// <summary>Ends the object that <paramref name="json"/> has begun, and leaves it ready for the next.</summary>
    public void Finish(Utf8JsonWriter json, IBufferWriter<byte> target)
    {
        Fields(json);
        if (Raw is not null)
        {
            json.WriteNumber("raw"u8, Raw.Length);
        }

        json.WriteEndObject();
        json.Flush();
        json.Reset();
        target.Write("\n"u8);
        target.Write(Raw is null ? [] : Raw.Span);
    }
}
