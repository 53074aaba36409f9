using System.Text;
using System.Text.Json;

namespace Kv.Ctl.Transfer;

/// <summary>Reads a row from two named properties of another program's JSON object.</summary>
internal static class NamedJson
{
    /// <summary>Returns why the object is no row; null = it is one.</summary>
    /// <param name="json">An object.</param>
    /// <param name="fields">The two names.</param>
    /// <param name="row">A property that is no string gives its JSON text.</param>
    /// <param name="isOfKnownStore">See <see cref="OtherFields.IsOfKnownStore"/>.</param>
    public static string? Read(ReadOnlySpan<byte> json, RowFields fields, out RowText row, out bool isOfKnownStore)
    {
        (row, isOfKnownStore) = (default, false);
        var reader = new Utf8JsonReader(json);
        reader.Read();
        var others = new OtherFields(fields);
        (bool IsGiven, string? Text) key = default;
        (bool IsGiven, string? Text) value = default;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string name = BoundedText.Of(ref reader);
            reader.Read();
            if (!fields.IsKey(name) && !fields.IsValue(name))
            {
                others.Add(name, OtherTextOf(ref reader, json));
                continue;
            }

            if ((fields.IsKey(name) ? key : value).IsGiven)
            {
                return $"it has \"{name}\" twice";
            }

            string? text = TextOf(ref reader, json);
            key = fields.IsKey(name) ? (true, text) : key;
            value = fields.IsValue(name) ? (true, text) : value;
        }

        // Anything behind the object is an error that the reader throws.
        reader.Read();
        isOfKnownStore = others.IsOfKnownStore;
        value.Text ??= isOfKnownStore && RowFields.Usual.IsValue(fields.Value) ? "" : null;
        if (key.Text is null || value.Text is null)
        {
            (string name, bool isGiven) = key.Text is null ? (fields.Key, key.IsGiven) : (fields.Value, value.IsGiven);
            return $"\"{name}\" is {(isGiven ? "null" : "missing")}";
        }

        row = others.ToRow(key.Text, value.Text);
        return null;
    }

    private static string? TextOf(ref Utf8JsonReader reader, ReadOnlySpan<byte> json) => reader.TokenType switch
    {
        JsonTokenType.Null => null,
        JsonTokenType.String => BoundedText.Of(ref reader),
        _ => BoundedText.Of(Skip(ref reader, json)),
    };

    /// <summary>Only short texts say anything about the row, so the others are not decoded.</summary>
    private static string? OtherTextOf(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        const int BytesMax = 256;
        ReadOnlySpan<byte> raw = Skip(ref reader, json);
        return raw.Length > BytesMax || reader.TokenType == JsonTokenType.Null
            ? null
            : Encoding.UTF8.GetString(raw).Trim('"');
    }

    /// <summary>Moves the reader to the end of its value, and returns the value's JSON text.</summary>
    private static ReadOnlySpan<byte> Skip(scoped ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        int start = (int)reader.TokenStartIndex;
        reader.Skip();
        return json[start..(int)reader.BytesConsumed];
    }
}
