using System.Security.Cryptography;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Commands;

/// <summary>
/// Names a transaction: by the identity of the write that decides it (Verdict law). It never gets another stamp.
/// </summary>
public readonly record struct TransactionIdentity(SessionId Session, ulong Sequence, ulong Stamp)
{
    /// <summary>Null when the message is none.</summary>
    public static TransactionIdentity? FromMessage(TransactionId? message) =>
        message is { Session.Length: SessionId.Bytes, Sequence: > 0 }
            ? new TransactionIdentity(SessionId.Read(message.Session.Span), message.Sequence, message.Stamp)
            : null;

    /// <summary>The name that views give it, which does not reveal the session (Access law).</summary>
    public TransactionIdentity Hashed() =>
        this with { Session = SessionId.Read(SHA256.HashData(ToMessage().Session.Span).AsSpan(0, SessionId.Bytes)) };

    public TransactionId ToMessage()
    {
        byte[] session = new byte[SessionId.Bytes];
        Session.Write(session);
        return new TransactionId { Session = ByteString.CopyFrom(session), Sequence = Sequence, Stamp = Stamp };
    }
}
