using System.Text;
using System.Text.Json;

namespace Kv.Ctl.Transfer;

/// <summary>Reads a row from two named properties of another program's JSON object, and ignores the others.</summary>
internal static class NamedJson
{
    /// <summary>Returns why the object is no row; null = it is one.</summary>
    /// <param name="reader">At the start of the object.</param>
    /// <param name="json">All that the reader reads.</param>
    /// <param name="fields">The two names.</param>
    /// <param name="row">A property that is no string gives its JSON text.</param>
    public static string? Read(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, RowFields fields, out RowText row)
    {
        row = default;
        string? key = null;
        string? value = null;
        string? keyEncoding = null;
        string? valueEncoding = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string name = reader.GetString()!;
            reader.Read();
            if (name is "key" + RowJson.EncodingSuffix or "value" + RowJson.EncodingSuffix
                && reader.TokenType == JsonTokenType.String)
            {
                // In an export, only these tell text from bytes.
                string field = name[..^RowJson.EncodingSuffix.Length];
                keyEncoding = fields.IsKey(field) ? reader.GetString() : keyEncoding;
                valueEncoding = fields.IsValue(field) ? reader.GetString() : valueEncoding;
            }

            if (!fields.IsKey(name) && !fields.IsValue(name))
            {
                reader.Skip();
                continue;
            }

            if ((fields.IsKey(name) ? key : value) is not null)
            {
                return $"it has \"{name}\" twice";
            }

            if (reader.TokenType == JsonTokenType.Null)
            {
                return $"\"{name}\" is null";
            }

            string text = TextOf(ref reader, json);
            key = fields.IsKey(name) ? text : key;
            value = fields.IsValue(name) ? text : value;
        }

        // Anything behind the object is an error that the reader throws.
        reader.Read();
        if (key is null || value is null)
        {
            return $"\"{(key is null ? fields.Key : fields.Value)}\" is missing";
        }

        row = new RowText(new(key, keyEncoding), new(value, valueEncoding));
        return null;
    }

    private static string TextOf(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        if (reader.TokenType == JsonTokenType.String)
        {
            return reader.GetString()!;
        }

        int start = (int)reader.TokenStartIndex;
        reader.Skip();
        return new UTF8Encoding(false, throwOnInvalidBytes: true).GetString(json[start..(int)reader.BytesConsumed]);
    }
}
