using System.Buffers;
using Kv.Recovery.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Finds out whether strings that begin with <c>0x</c>, <c>b64:</c> or <c>text:</c> are text of another tool or bytes
/// in kvctl's notation. One string alone may be either: the rows around it tell.
/// </summary>
internal sealed class NotationEvidence
{
    /// <summary>
    /// Hexadecimal digits that spell so many readable characters are no accident: one byte in three does it.
    /// </summary>
    private const int SpelledCharactersMin = 8;

    private readonly ArrayBufferWriter<byte> _exported = new();
    private byte[] _lastKey = [];
    private bool _isExport = true;
    private bool _isAllInForms = true;
    private bool _isQuoting;
    private bool _isSpelling;
    private bool _isTelling;
    private int _formCount;
    private int _textCount;

    /// <summary>
    /// Whether more speaks for kvctl's notation than that an export could look so: text written as such, or keys that
    /// are bytes.
    /// </summary>
    public bool IsSure => _isQuoting || _isSpelling || _isTelling;

    /// <summary>A row and the very bytes that it was read from, in their order.</summary>
    public void Add(RowText row, ReadOnlySpan<byte> json)
    {
        _isTelling |= row.Key.IsAmbiguous || row.Value.Text.StartsWith(ByteText.TextPrefix, StringComparison.Ordinal);
        Add(row.Key);
        Add(row.Value);
        _isExport = _isExport && IsExported(row, json);
    }

    /// <summary>What the strings mean; unknown when they fit both.</summary>
    public Notation Judge()
    {
        if (_isQuoting || (_isAllInForms && _isSpelling))
        {
            return Notation.Kvctl;
        }

        if (_textCount > 0)
        {
            return _textCount >= _formCount ? Notation.Text : Notation.Unknown;
        }

        return _isExport ? Notation.Kvctl : Notation.Unknown;
    }

    private void Add(StringWithEncoding text)
    {
        if (!text.IsAmbiguous)
        {
            _isAllInForms = false;
            return;
        }

        // "text:" before another form is there to quote it, and only kvctl's notation has a use for that.
        _isQuoting |= text.Text.StartsWith(ByteText.TextPrefix, StringComparison.Ordinal)
            && ByteText.HasForm(text.Text[ByteText.TextPrefix.Length..]);
        if (TryParse(text.Text) is not { } bytes || IsOfBothCases(text.Text))
        {
            _textCount++;
            return;
        }

        _formCount++;
        _isSpelling |= bytes.Length >= SpelledCharactersMin
            && text.Text.StartsWith(ByteText.HexPrefix, StringComparison.Ordinal)
            && !bytes.AsSpan().ContainsAnyExceptInRange((byte)' ', (byte)'~');
    }

    private bool IsExported(RowText text, ReadOnlySpan<byte> json)
    {
        if (text.ToRow(Notation.Kvctl, out _) is not { } row || _lastKey.AsSpan().SequenceCompareTo(row.Key.Span) >= 0)
        {
            return false;
        }

        _lastKey = row.Key.ToArray();
        _exported.ResetWrittenCount();
        RowJson.Write(_exported, row);
        return json.SequenceEqual(_exported.WrittenSpan[..^1]);
    }

    private static byte[]? TryParse(string text)
    {
        try
        {
            return ByteText.Parse(text);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    // Whoever writes bytes as hexadecimal digits takes capitals or none; addresses and the like have both.
    private static bool IsOfBothCases(string text) =>
        text.StartsWith(ByteText.HexPrefix, StringComparison.Ordinal)
        && text.AsSpan(ByteText.HexPrefix.Length).ContainsAnyInRange('a', 'f')
        && text.AsSpan(ByteText.HexPrefix.Length).ContainsAnyInRange('A', 'F');
}
