namespace Kv.Ctl.Transfer;

/// <summary>Notices in the unquoted bytes of one CSV row what shows a database's own text format instead.</summary>
internal struct DumpShape
{
    private const int RulerDashesMin = 3;
    private const string WriteCsv = "write the file again as CSV with a header, such as with 'psql --csv'";

    private byte _last;
    private int _dashes;
    private bool _hasText;
    private bool _hasDelimiter;
    private bool _hasEscape;

    public void Take(byte next, byte delimiter)
    {
        _hasDelimiter |= next == delimiter;
        _dashes += next == '-' ? 1 : 0;
        _hasText |= next != delimiter && !"-+ \t"u8.Contains(next);
        _hasEscape |= delimiter == '\t' && _last == '\\' && @"Nnrt\"u8.Contains(next);
        _last = next;
    }

    /// <summary>Why the row may not be what it seems; null = it is.</summary>
    /// <param name="mayBeUnquoted">Whether a database may have written the file without quoting.</param>
    public readonly string? Doubt(bool mayBeUnquoted) => (_hasText, mayBeUnquoted) switch
    {
        (false, _) when _dashes >= RulerDashesMin => $"a line of dashes shows a table that is laid out; {WriteCsv}",
        (true, true) when !_hasDelimiter =>
            $"a line has no delimiter, and may belong to the value above it; remove it, or {WriteCsv}",
        (_, true) when _hasEscape =>
            $"a backslash may be a database's escape; {WriteCsv}. If backslashes are data, give --quotes csv for a "
                + "spreadsheet's file, or --quotes none if quotes are data too",
        _ => null,
    };
}
