using System.Globalization;
using System.Text.Json;

namespace Kv.Server.Http.Api;

/// <summary>
/// Revisions and fencing tokens as strings. After a restore or promotion, JavaScript would round their numbers.
/// </summary>
internal static class RevisionText
{
    private const int DigitsMax = 20;

    public static void WriteRevision(this Utf8JsonWriter json, ulong revision)
    {
        Span<byte> digits = stackalloc byte[DigitsMax];
        revision.TryFormat(digits, out int length, provider: CultureInfo.InvariantCulture);
        json.WriteNumber("revision"u8, revision);
        json.WriteString("revision_string"u8, digits[..length]);
    }

    public static void WriteToken(this Utf8JsonWriter json, ulong token)
    {
        json.WriteNumber("token", token);
        json.WriteString("token_string", $"{token}");
    }

    /// <summary>Null = the text is no revision.</summary>
    public static long? Parse(ReadOnlySpan<char> text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out long revision) && revision > 0 ? revision : null;
}
