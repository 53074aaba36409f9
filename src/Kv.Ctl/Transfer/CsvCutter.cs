using System.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// Rows of CSV as RFC 4180 has them: a field that begins with a quote goes on to the next single one, over delimiters
/// and line ends. In a padded file, spaces at the start of a field do not belong to it.
/// </summary>
internal sealed class CsvCutter(byte delimiter, bool isPadded = false, CsvQuotes quotes = CsvQuotes.Unknown)
    : IRecordCutter
{
    private const string QuotesAreData = "if quotes are data and each line is a row, give --quotes none";
    private const string BackslashAdvice = """write the file again as JSON lines, or with "" for each \" in a field""";

    // Databases write such files without quoting, so there a quote may be data.
    private readonly bool _doubtsQuotes = quotes == CsvQuotes.Unknown && delimiter is (byte)'\t' or (byte)'|';

    private State _state;
    private DumpShape _shape;
    private string? _doubt;
    private int _needlessQuotes;
    private bool _needsQuotes;
    private bool _hasQuotedDelimiter;
    private byte _lastQuoted;
    private bool _hasQuotedLineEnd;

    private enum State
    {
        FieldStart,
        Plain,
        Quoted,

        /// <summary>The last byte was a quote that closes the field, unless a second one follows.</summary>
        AtQuote,
        Closed,
    }

    public string? MissingAtEnd => _state == State.Quoted ? $"a quoted field does not end; {QuotesAreData}" : null;

    public string? Doubt => _doubt ?? _shape.Doubt(_doubtsQuotes) ?? (_doubtsQuotes && _needlessQuotes > 0
        ? $"a field has quotes that it does not need; {QuotesAreData}, and otherwise --quotes csv"
        : null);

    public void Begin() => (_state, _doubt, _needlessQuotes, _shape) = (State.FieldStart, null, 0, default);

    public int FindEnd(ReadOnlySpan<byte> bytes, ref int scanned, bool isAtEnd)
    {
        for (; scanned < bytes.Length; scanned++)
        {
            byte next = bytes[scanned];
            if (_state == State.Quoted)
            {
                TakeQuoted(next);
            }
            else if (next is (byte)'\n' or (byte)'\r')
            {
                return LineCutter.EndBehind(bytes, scanned, isAtEnd);
            }
            else
            {
                _shape.Take(next, delimiter);
                _state = next == delimiter ? State.FieldStart : StateAfter(next);
            }
        }

        return -1;
    }

    public ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> record) => record.TrimEnd("\r\n"u8);

    /// <summary>The fields of one row; null = one that is longer than any value.</summary>
    /// <exception cref="FormatException">The row is not UTF-8, or a quoted field does not end.</exception>
    public List<string?> Split(ReadOnlySpan<byte> row)
    {
        var fields = new List<string?>();
        while (true)
        {
            row = isPadded ? row.TrimStart((byte)' ') : row;
            int closing = quotes != CsvQuotes.None && row is [(byte)'"', ..] ? FindClosingQuote(row) : 0;
            int end = row[closing..].IndexOf(delimiter) is >= 0 and var found ? closing + found : row.Length;
            fields.Add(closing == 0
                ? Decode(row[..end])
                : Decode(row[1..closing])?.Replace("\"\"", "\"", StringComparison.Ordinal));
            if (end == row.Length)
            {
                return fields;
            }

            row = row[(end + 1)..];
        }
    }

    private static int FindClosingQuote(ReadOnlySpan<byte> field)
    {
        for (int at = 1; field[at..].IndexOf((byte)'"') is >= 0 and var found; at += 2)
        {
            at += found;
            if (field[(at + 1)..] is not [(byte)'"', ..])
            {
                return at;
            }
        }

        throw new FormatException("a quoted field does not end");
    }

    private static string? Decode(ReadOnlySpan<byte> field)
    {
        try
        {
            return BoundedText.Fits(field.Length) ? BoundedText.Of(field) : null;
        }
        catch (DecoderFallbackException cause)
        {
            throw new FormatException(RowJson.NotUtf8, cause);
        }
    }

    private void TakeQuoted(byte next)
    {
        if (next == '"')
        {
            _state = State.AtQuote;
            _needlessQuotes += _needsQuotes ? 0 : 1;
            return;
        }

        // A stray quote in each of two rows would join all rows between them.
        _hasQuotedLineEnd |= next is (byte)'\n' or (byte)'\r';
        _hasQuotedDelimiter |= next == delimiter;
        if (_doubtsQuotes && _hasQuotedLineEnd && _hasQuotedDelimiter)
        {
            _doubt ??= $"a quoted field has lines that look like rows; {QuotesAreData}, and otherwise --quotes csv";
        }

        // Spreadsheets quote a comma whatever the delimiter is.
        _needsQuotes |= _hasQuotedLineEnd || _hasQuotedDelimiter || next == ',';
        _lastQuoted = next;
    }

    private State StateAfter(byte next)
    {
        switch (_state, (char)next)
        {
            case (State.FieldStart, '"') when quotes != CsvQuotes.None:
                (_lastQuoted, _hasQuotedLineEnd, _hasQuotedDelimiter, _needsQuotes) = (0, false, false, false);
                return State.Quoted;
            case (State.FieldStart, ' ') when isPadded:
                return State.FieldStart;
            case (State.AtQuote, '"'):
                _needlessQuotes -= _needsQuotes ? 0 : 1;
                _needsQuotes = true;
                return State.Quoted;
            case (State.AtQuote or State.Closed, ' '):
                return State.Closed;
            case (State.AtQuote or State.Closed, _):
                string advice = _lastQuoted == '\\' ? BackslashAdvice : QuotesAreData;
                _doubt = $"text follows the quote that closes a field, which RFC 4180 does not allow; {advice}";
                return State.Plain;
            default:
                return State.Plain;
        }
    }
}
