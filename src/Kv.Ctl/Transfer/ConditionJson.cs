using System.Globalization;
using System.Text.Json;
using Kv.Recovery.Data;

namespace Kv.Ctl.Transfer;

/// <summary>
/// A row's property <c>"if"</c>: <c>{"revision":"7"}</c>, perhaps with <c>"expires"</c>, or
/// <c>{"absent_since":"7"}</c>. Revisions are strings, since tools that filter the lines would round a number.
/// </summary>
internal static class ConditionJson
{
    public const string Name = "if";

    public const string Malformed =
        """its "if" is neither {"revision":"7"}, with or without "expires", nor {"absent_since":"7"}""";

    private const string RevisionName = "revision";
    private const string AbsentName = "absent_since";
    private const string ExpiresName = "expires";

    public static void Write(Utf8JsonWriter json, RowCondition condition)
    {
        json.WriteStartObject(Name);
        json.WriteString(
            condition.IsAbsent ? AbsentName : RevisionName, condition.Revision.ToString(CultureInfo.InvariantCulture));
        if (condition.Expires is { } end)
        {
            json.WriteString(ExpiresName, end.ToUniversalTime());
        }

        json.WriteEndObject();
    }

    /// <summary>Null = the value at the reader is no condition.</summary>
    public static RowCondition? Read(ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            return null;
        }

        RowCondition? condition = null;
        DateTimeOffset? expires = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string name = reader.GetString()!;
            if (!reader.Read() || reader.TokenType != JsonTokenType.String)
            {
                return null;
            }

            if (name is RevisionName or AbsentName && condition is null
                && ulong.TryParse(reader.GetString(), NumberStyles.None, CultureInfo.InvariantCulture, out ulong at))
            {
                condition = new RowCondition(at, IsAbsent: name == AbsentName);
            }
            else if (name == ExpiresName && expires is null && reader.TryGetDateTimeOffset(out DateTimeOffset end))
            {
                expires = end;
            }
            else
            {
                return null;
            }
        }

        return condition is null || (condition.IsAbsent && expires is not null)
            ? null
            : condition with { Expires = expires };
    }
}
