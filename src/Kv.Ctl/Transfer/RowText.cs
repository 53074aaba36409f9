using Kv.Protocol;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Transfer;

/// <summary>The store whose revision fields a row has.</summary>
internal enum RowSource
{
    Unknown,
    Etcd,
    Consul,
}

/// <summary>A row as it is written in a file; what its strings mean is not decided yet.</summary>
internal readonly record struct RowText(StringWithEncoding Key, StringWithEncoding Value)
{
    /// <summary>When the value ends; null = it stays.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <inheritdoc cref="KeyValueRow.Sequence"/>
    public long? Sequence { get; init; }

    /// <inheritdoc cref="KeyValueRow.IsAbsent"/>
    public bool IsAbsent { get; init; }

    /// <inheritdoc cref="KeyValueRow.Condition"/>
    public RowCondition? Condition { get; init; }

    /// <summary>The field that seems to give the key a TTL or a lease, which the row lacks; null = none.</summary>
    public string? UnreadExpiry { get; init; }

    public RowSource Source { get; init; }

    /// <summary>How the row was read, if its author may have meant something else.</summary>
    public string? Warning { get; init; }

    /// <summary>Whether a string of it means different bytes in each <see cref="Notation"/>.</summary>
    public bool IsAmbiguous => Key.IsAmbiguous || Value.IsAmbiguous;

    /// <summary>The row as a part of its store's own dump.</summary>
    public RowText InDump() => this with { Key = Key.InDump(), Value = Value.InDump() };

    /// <summary>Null, with the reason in <paramref name="error"/>, when no such row can be put.</summary>
    public KeyValueRow? ToRow(Notation notation, out string? error)
    {
        try
        {
            byte[] key = Key.ToBytes(notation);
            byte[] value = Value.ToBytes(notation);
            error = (key, value) switch
            {
                ({ Length: 0 }, _) => "the key is empty",
                ({ Length: > Limits.KeyBytesCeiling }, _) =>
                    $"the key has {key.Length} bytes, more than {Limits.KeyBytesCeiling}",
                (_, { Length: > Limits.ValueBytesCeiling }) =>
                    $"the value has {value.Length} bytes, more than {Limits.ValueBytesCeiling}",
                _ => null,
            };
            return error is not null ? null : new KeyValueRow(key, value)
            {
                Expires = Expires,
                Sequence = Sequence,
                IsAbsent = IsAbsent,
                Condition = Condition,
            };
        }
        catch (FormatException cause)
        {
            error = cause.Message;
            return null;
        }
    }
}

/// <summary>A string, and how the row says that its bytes are written; null = it does not say.</summary>
internal readonly record struct StringWithEncoding(byte[] Utf8, string? Encoding)
{
    public string Text => System.Text.Encoding.UTF8.GetString(Utf8);

    public bool IsAmbiguous => Encoding is null && ByteText.HasForm(Utf8);

    /// <summary>Whether the store that the row comes from writes this string in base64.</summary>
    public bool IsBase64InDump { get; init; }

    public StringWithEncoding InDump() =>
        new(Utf8, Encoding ?? (IsBase64InDump ? ByteText.Base64Encoding : ByteText.TextEncoding));

    /// <summary>Throws <see cref="FormatException"/> with a one-line message when it is not written so.</summary>
    public byte[] ToBytes(Notation notation) => Encoding switch
    {
        null => notation != Notation.Text && IsAmbiguous ? ByteText.Parse(Text) : Utf8,
        ByteText.TextEncoding => Utf8,
        ByteText.HexEncoding => ByteText.Parse(Utf8.AsSpan().StartsWith("0x"u8) ? Text : ByteText.HexPrefix + Text),
        ByteText.Base64Encoding => ByteText.Parse(ByteText.Base64Prefix + Text),
        _ => throw new FormatException(
            $"'{Encoding}' is not an encoding: {ByteText.TextEncoding}, {ByteText.HexEncoding} or "
                + ByteText.Base64Encoding),
    };
}
