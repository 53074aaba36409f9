using System.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Rows of CSV as RFC 4180 has them: a field that begins with a quote goes on to the next single one, over delimiters
/// and line ends. In a padded file, spaces at the start of a field do not belong to it.
/// </summary>
internal sealed class CsvCutter(byte delimiter, bool isPadded = false) : IRecordCutter
{
    private bool _isFieldStart;
    private bool _isQuoted;
    private bool _isQuoteClosed;

    public string? MissingAtEnd => _isQuoted ? "a quoted field does not end" : null;

    public void Begin()
    {
        _isFieldStart = true;
        _isQuoted = false;
        _isQuoteClosed = false;
    }

    public int FindEnd(ReadOnlySpan<byte> bytes, ref int scanned, bool isAtEnd)
    {
        for (; scanned < bytes.Length; scanned++)
        {
            byte next = bytes[scanned];
            if (!_isQuoted && (next is (byte)'\n' or (byte)'\r'))
            {
                return LineCutter.EndBehind(bytes, scanned, isAtEnd);
            }

            bool wasQuoted = _isQuoted;
            _isQuoted = next == (byte)'"' ? !_isQuoted && (_isFieldStart || _isQuoteClosed) : _isQuoted;
            _isQuoteClosed = next == (byte)'"' && wasQuoted;
            _isFieldStart = (next == delimiter && !_isQuoted) || (isPadded && _isFieldStart && next == (byte)' ');
        }

        return -1;
    }

    public ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> record) => record.TrimEnd("\r\n"u8);

    /// <summary>The fields of one row. Throws <see cref="FormatException"/> when they are not UTF-8.</summary>
    public static List<string> Split(ReadOnlySpan<byte> row, byte delimiter, bool isPadded = false)
    {
        string text;
        try
        {
            text = new UTF8Encoding(false, throwOnInvalidBytes: true).GetString(row);
        }
        catch (DecoderFallbackException cause)
        {
            throw new FormatException(RowJson.NotUtf8, cause);
        }

        var fields = new List<string>();
        int start = 0;
        while (true)
        {
            while (isPadded && start < text.Length && text[start] == ' ')
            {
                start++;
            }

            bool isQuoted = start < text.Length && text[start] == '"';
            if (isQuoted)
            {
                fields.Add(Quoted(text, ref start));
            }

            int end = text.IndexOf((char)delimiter, start);
            string plain = end < 0 ? text[start..] : text[start..end];
            if (!isQuoted)
            {
                fields.Add(plain);
            }
            else
            {
                // What stands between a closing quote and the delimiter.
                fields[^1] += plain;
            }

            if (end < 0)
            {
                return fields;
            }

            start = end + 1;
        }
    }

    private static string Quoted(string text, ref int start)
    {
        var field = new StringBuilder();
        int at = start + 1;
        while (true)
        {
            int quote = text.IndexOf('"', at);
            if (quote < 0)
            {
                throw new FormatException("a quoted field does not end");
            }

            field.Append(text, at, quote - at);
            at = quote + 1;
            if (at >= text.Length || text[at] != '"')
            {
                start = at;
                return field.ToString();
            }

            field.Append('"');
            at++;
        }
    }
}
