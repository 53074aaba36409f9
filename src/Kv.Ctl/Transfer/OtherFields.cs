using Kv.Recovery.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// What the further columns or properties of another program's row say about its key and value: how they are encoded,
/// and that the key expires. The rest, such as revisions and flags, is dropped.
/// </summary>
internal sealed class OtherFields(RowFields fields)
{
    private string? _keyEncoding;
    private string? _valueEncoding;
    private string? _expiry;
    private bool _hasCreation;
    private bool _hasChange;
    private bool _isOfEtcd;
    private bool _hasSession;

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
        _isOfEtcd |= name == "mod_revision";
        if (text?.Trim() is not (null or "" or "0" or "-1" or "false"))
        {
            _expiry ??= NamesExpiry(name) ? name : null;
            _hasSession |= name == "Session";
        }
    }

    public RowText ToRow(string key, string value) =>
        new(new(key, _keyEncoding ?? EncodingOf(fields.Key)), new(value, _valueEncoding ?? EncodingOf(fields.Value)))
        {
            // A session is Consul's lease.
            UnreadExpiry = _expiry ?? (IsOfKnownStore && _hasSession ? "Session" : null),
        };

    /// <summary>Both stores write the value in base64, and etcd also the key.</summary>
    private string? EncodingOf(string field) =>
        IsOfKnownStore && (RowFields.Usual.IsValue(field) || (_isOfEtcd && RowFields.Usual.IsKey(field)))
            ? ByteText.Base64Encoding
            : null;

    /// <summary>A match only asks the user, so a name that means something else loses nothing.</summary>
    private static bool NamesExpiry(string name) => name.Contains("expir", StringComparison.OrdinalIgnoreCase)
        || name.StartsWith("ttl", StringComparison.OrdinalIgnoreCase)
        || name.EndsWith("ttl", StringComparison.OrdinalIgnoreCase)
        || name.ToUpperInvariant() is "LEASE" or "EXP" or "EXPTIME" or "TIME_TO_LIVE" or "TIMETOLIVE";
}
