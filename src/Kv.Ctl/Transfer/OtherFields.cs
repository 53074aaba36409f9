using System.Text.RegularExpressions;

namespace Kv.Ctl.Transfer;

/// <summary>
/// What the further columns or properties of another program's row say about its key and value: how they are encoded,
/// and that the key expires. The rest, such as revisions and flags, is dropped.
/// </summary>
internal sealed partial class OtherFields(RowFields fields)
{
    private string? _keyEncoding;
    private string? _valueEncoding;
    private string? _expiry;
    private bool _hasCreation;
    private bool _hasChange;
    private bool _isOfEtcd;
    private bool _hasSession;
    private bool _hasFlags;

    /// <summary>Whether it is a row of etcd or of Consul's HTTP API, which omit an empty value.</summary>
    public bool IsOfKnownStore => _hasCreation && _hasChange;

    /// <param name="name">The field's name.</param>
    /// <param name="text">Its value as text; null = it is too long, or a JSON null.</param>
    public void Add(string name, string? text)
    {
        // In an export, only these tell text from bytes.
        if (name is "key" + RowJson.EncodingSuffix or "value" + RowJson.EncodingSuffix && text is not (null or ""))
        {
            string field = name[..^RowJson.EncodingSuffix.Length];
            _keyEncoding = fields.IsKey(field) ? text : _keyEncoding;
            _valueEncoding = fields.IsValue(field) ? text : _valueEncoding;
        }

        _hasCreation |= name is "create_revision" or "CreateIndex";
        _hasChange |= name is "mod_revision" or "ModifyIndex";
        _hasFlags |= name == "flags" && ulong.TryParse(text, out _);
        _isOfEtcd |= name == "mod_revision";
        if (text?.Trim() is not (null or "" or "0" or "-1" or "false"))
        {
            _expiry ??= ExpiryName().IsMatch(name) ? name : null;
            _hasSession |= name == "Session";
        }
    }

    public RowText ToRow(string key, string value) =>
        new(StringOf(fields.Key, key, _keyEncoding), StringOf(fields.Value, value, _valueEncoding))
        {
            Source = !IsOfKnownStore ? RowSource.Unknown : _isOfEtcd ? RowSource.Etcd : RowSource.Consul,

            // A session is Consul's lease.
            UnreadExpiry = _expiry ?? (IsOfKnownStore && _hasSession ? "Session" : null),
        };

    /// <summary>A match only asks the user, so a name that means something else loses nothing.</summary>
    [GeneratedRegex("Ttl|TTL|Lease|(?i:expir|(?<![a-z])(ttl|lease)|ttl$|^(exp|exptime|time_?to_?live)$)")]
    private static partial Regex ExpiryName();

    /// <summary>Both stores write the value in base64, and etcd also the key. Consul's export has flags.</summary>
    private StringWithEncoding StringOf(string field, string text, string? encoding) =>
        new(Recovery.Text.ByteText.ToBytes(text), encoding)
        {
            IsBase64InDump = encoding is null && (IsOfKnownStore || _hasFlags)
                && (RowFields.Usual.IsValue(field) || (_isOfEtcd && RowFields.Usual.IsKey(field))),
        };
}
