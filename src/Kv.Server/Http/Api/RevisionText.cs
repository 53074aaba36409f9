using System.Globalization;
using System.Text.Json;

namespace Kv.Server.Http.Api;

/// <summary>
/// Revisions and fencing tokens as strings. After a restore or promotion, JavaScript would round their numbers.
/// </summary>
/// <remarks>
/// Released scripts take all digits of a lock's response for the token, with <c>tr -dc 0-9</c>. So that response has
/// the string only where it is needed. Such a token written twice exceeds 64 bits, and is read as the token.
/// </remarks>
internal static class RevisionText
{
    private const long ExactInDoubleMax = (1L << 53) - 1;

    public static void WriteRevision(this Utf8JsonWriter json, ulong revision)
    {
        json.WriteNumber("revision", revision);
        json.WriteString("revision_string", $"{revision}");
    }

    public static void WriteToken(this Utf8JsonWriter json, ulong token)
    {
        json.WriteNumber("token", token);
        if (token > ExactInDoubleMax)
        {
            json.WriteString("token_string", $"{token}");
        }
    }

    /// <summary>Null = the text is no revision.</summary>
    public static long? Parse(ReadOnlySpan<char> text)
    {
        if (long.TryParse(text, CultureInfo.InvariantCulture, out long revision))
        {
            return revision > 0 ? revision : null;
        }

        ReadOnlySpan<char> half = text[..(text.Length / 2)];
        return half.SequenceEqual(text[half.Length..])
            && long.TryParse(half, NumberStyles.None, CultureInfo.InvariantCulture, out revision)
            && revision > ExactInDoubleMax ? revision : null;
    }
}
