using System.Buffers.Binary;
using Google.Protobuf;

namespace Kv.Rpc;

/// <summary>
/// A framed stream is one gRPC call on a connection of its own, without HTTP/2 (decision 0036). Each side sends the
/// preface, inside TLS if there is any, and then messages with gRPC's prefix: a flag and a big-endian length.
/// </summary>
public static class Framing
{
    public const int PrefixBytes = 5;

    /// <summary>Of the server's last message: a byte with the status code, then its text in UTF-8.</summary>
    public const byte StatusFlag = 0x80;

    /// <summary>As long as that of HTTP/2, and no valid HTTP/1 request, so other servers reject it at once.</summary>
    public static ReadOnlyMemory<byte> Preface { get; } = "kvstore framed rpc/1\r\n\r\n"u8.ToArray();

    /// <summary>Of streams between stores. It differs, so that no client's message is parsed as a store's.</summary>
    public static ReadOnlyMemory<byte> PeerPreface { get; } = "kvstore framed peers\r\n\r\n"u8.ToArray();

    /// <summary>The preface of a stream that calls the method at this path.</summary>
    public static ReadOnlyMemory<byte> PrefaceOf(string? path) => WrongPort.IsPeerCall(path) ? PeerPreface : Preface;

    /// <summary>The frame has exactly the size of the prefix and the message.</summary>
    internal static void Write(IMessage message, Span<byte> frame)
    {
        frame[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(frame[1..], frame.Length - PrefixBytes);
        message.WriteTo(frame[PrefixBytes..]);
    }

    /// <summary>The preface, followed by the message if there is one.</summary>
    internal static ReadOnlyMemory<byte> Opening(ReadOnlyMemory<byte> preface, IMessage? first)
    {
        if (first is null)
        {
            return preface;
        }

        byte[] opening = new byte[preface.Length + PrefixBytes + first.CalculateSize()];
        preface.CopyTo(opening);
        Write(first, opening.AsSpan(preface.Length));
        return opening;
    }
}
