using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Access;

/// <summary>A token has 256 random bits, so a plain hash protects it.</summary>
public static class Tokens
{
    public const string StorePrefix = "kvs_";

    /// <summary>The file in a data directory that holds the store token.</summary>
    public const string StoreFile = "store.token";

    public static string New(string prefix = "kv_") => prefix + RandomNumberGenerator.GetHexString(64, lowercase: true);

    public static ByteString Hash(string token) => ByteString.CopyFrom(SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    public static AccessToken Of(ByteString hash) =>
        new() { Id = Convert.ToHexStringLower(hash.Span[..Math.Min(4, hash.Length)]), Sha256 = hash };
}
