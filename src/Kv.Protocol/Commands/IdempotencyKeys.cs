using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Commands;

/// <summary>
/// Turns a caller's idempotency key into a write identity (Once law). Every store of every release has to derive the
/// same one.
/// </summary>
public static class IdempotencyKeys
{
    /// <summary>Shared by all keys, since a session costs a region more than an outcome. Its mark stays 0.</summary>
    public static ByteString Session { get; } = ByteString.CopyFromUtf8("idempotency keys");

    /// <inheritdoc cref="Session"/>
    public static SessionId SessionId { get; } = SessionId.Read(Session.Span);

    public static ulong SequenceOf(string user, string key, IMessage write)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes($"{user}\n{key}\n"));
        hash.AppendData(write.ToByteArray());
        return Math.Max(1, BinaryPrimitives.ReadUInt64BigEndian(hash.GetHashAndReset()));
    }

    public static TransactionId IdOf(string user, string key, Request write, ulong stamp) =>
        new() { Session = Session, Sequence = SequenceOf(user, key, write), Stamp = stamp };
}
