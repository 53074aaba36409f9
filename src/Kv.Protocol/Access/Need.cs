using System.Text.Unicode;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Access;

/// <summary>A right on the cluster, on a key, or on the range from the key to an end; an empty end is open.</summary>
public readonly record struct Need(AccessRight Right, ByteString? Key = null, ByteString? End = null)
{
    /// <summary>The right of a request without a rule. Nobody has it.</summary>
    public const AccessRight NoRule = (AccessRight)31;

    private const int ShownBytesMax = 256;

    public static Need Of(AccessGrant grant) =>
        IsOnKeys(grant.Right) ? new Need(grant.Right, grant.StartKey, grant.EndKey) : new Need(grant.Right);

    public static bool IsOnKeys(AccessRight right) => right is >= AccessRight.Read and <= AccessRight.DeleteRange;

    public static string NameOf(AccessRight right) =>
        Enum.IsDefined(right) ? RequestNames.Of(right).Replace('_', '-') : "unknown";

    /// <summary>The start of a key, as text or in hexadecimal.</summary>
    public static string TextOf(ByteString key) =>
        key.Length > ShownBytesMax
            ? WholeTextOf(ByteString.CopyFrom(key.Span[..ShownBytesMax])) + "..."
            : WholeTextOf(key);

    /// <summary>
    /// A form that kvctl reads as this bound, if a shell gets it in single quotes. Only an invalid bound is cut.
    /// </summary>
    public static string ArgumentOf(ByteString key)
    {
        if (key.Length > Limits.KeyBytesCeiling + 1)
        {
            return ArgumentOf(ByteString.CopyFrom(key.Span[..ShownBytesMax])) + "...";
        }

        string text = WholeTextOf(key);
        bool hasOtherMeaning = text.StartsWith("b64:", StringComparison.Ordinal)
            || text.StartsWith("text:", StringComparison.Ordinal) || text.StartsWith('-');
        bool isLiteral = !hasOtherMeaning && !text.Any(static one => char.IsControl(one) || one == '\'');
        return isLiteral ? text : "0x" + Convert.ToHexStringLower(key.Span);
    }

    /// <summary>Keeps no more of the keys than their text shows.</summary>
    public Need Shortened() => new(Right, Shortened(Key), Shortened(End));

    public override string ToString() => (Right == AccessRight.Any ? "a grant" : $"the right {NameOf(Right)}") + (
        Key is null ? ""
        : End is null ? $" on the key {Quoted(Key)}"
        : $" on all keys{(Key.IsEmpty ? "" : " from " + Quoted(Key))}{(End.IsEmpty ? "" : " below " + Quoted(End))}");

    private static string WholeTextOf(ByteString key) => Utf8.IsValid(key.Span) && !key.Span.StartsWith("0x"u8)
        ? key.ToStringUtf8()
        : "0x" + Convert.ToHexStringLower(key.Span);

    private static ByteString? Shortened(ByteString? key) =>
        key?.Length > ShownBytesMax ? ByteString.CopyFrom(key.Span[..(ShownBytesMax + 1)]) : key;

    private static string Quoted(ByteString key) =>
        $"'{string.Concat(TextOf(key).Select(static one => char.IsControl(one) ? $"\\x{(int)one:x2}" : $"{one}"))}'";
}
