using System.Text;

namespace Kv.Ctl.Transfer;

/// <summary>Where a CSV file has its keys and values, by its header.</summary>
internal sealed class CsvColumns
{
    private readonly string[] _names;
    private readonly int _key;
    private readonly int _value;
    private readonly RowFields _fields;
    private readonly byte _delimiter;

    /// <summary>Whether the header has a space after its delimiter, so that those of the rows are no data.</summary>
    private readonly bool _isPadded;

    private CsvColumns(byte delimiter, string[] names, RowFields fields, bool isPadded, CsvQuotes quotes)
    {
        _key = Array.FindIndex(names, fields.IsKey);
        _value = Array.FindIndex(names, fields.IsValue);
        _isPadded = isPadded;
        _delimiter = delimiter;
        _names = names;
        _fields = fields;
        Cutter = new CsvCutter(delimiter, isPadded, quotes);
    }

    public CsvCutter Cutter { get; }

    /// <summary>
    /// A column that no row has a place for; null = there is none. Columns without a name may be there.
    /// </summary>
    public string? UnknownName => _names.Where((name, i) => i != _key && i != _value && name != "").FirstOrDefault();

    /// <summary>The columns that <paramref name="header"/> names; null when key and value are not among them.</summary>
    public static CsvColumns? Of(string header, RowFields wanted, CsvQuotes quotes)
    {
        foreach (byte delimiter in ",;\t|"u8)
        {
            List<string?> fields;
            try
            {
                fields = new CsvCutter(delimiter, isPadded: true).Split(Encoding.UTF8.GetBytes(header));
            }
            catch (FormatException)
            {
                continue;
            }

            string[] names = [.. fields.Select(static field => field!.Trim())];
            if (names.Count(wanted.IsKey) == 1 && names.Count(wanted.IsValue) == 1)
            {
                bool isPadded = header.Contains($"{(char)delimiter} ", StringComparison.Ordinal);
                bool isQuoted = quotes == CsvQuotes.Unknown && header.Contains('"', StringComparison.Ordinal);
                return new CsvColumns(delimiter, names, wanted, isPadded, isQuoted ? CsvQuotes.Csv : quotes);
            }
        }

        return null;
    }

    /// <summary>
    /// The row's strings; null when it has none (spreadsheets write empty rows as delimiters alone) or is bad, with the
    /// reason in <paramref name="error"/>.
    /// </summary>
    public RowText? Read(ReadOnlySpan<byte> row, out string? error)
    {
        error = null;
        try
        {
            List<string?> fields = Cutter.Split(row);
            if (fields.TrueForAll(static field => field == ""))
            {
                return null;
            }

            error = WhyBad(fields);
            if (error is not null)
            {
                return null;
            }

            string key = fields[_key] ?? throw BoundedText.TooLong();
            string value = fields[_value] ?? throw BoundedText.TooLong();
            var others = new OtherFields(_fields);
            for (int i = 0; i < Math.Min(_names.Length, fields.Count); i++)
            {
                if (i != _key && i != _value)
                {
                    others.Add(_names[i], fields[i]);
                }
            }

            return others.ToRow(key, value) with
            {
                Warning = HasStrayBlank(row, [key, value])
                    ? "a field begins or ends with a space, which is imported too"
                    : null,
            };
        }
        catch (FormatException cause)
        {
            error = cause.Message;
            return null;
        }
    }

    /// <summary>Whether a line would give a key and a value, if it stood below the header.</summary>
    public bool FitsRow(string line) =>
        Read(Encoding.UTF8.GetBytes(line), out _) is { Key.Utf8.Length: > 0, Value.Utf8.Length: > 0 };

    private string? WhyBad(List<string?> fields)
    {
        if (_names.Skip(fields.Count).FirstOrDefault(static name => name != "") is { } missing)
        {
            return $"it has {fields.Count} columns, and no '{missing}'";
        }

        string? unnamed = fields.Where((field, i) => field != "" && (i >= _names.Length || _names[i] == ""))
            .Select(static field => field ?? "…").FirstOrDefault();
        return unnamed is null ? null : $"it has more columns than the header names: '{unnamed}'";
    }

    /// <summary>A space inside quotes is meant; one next to a delimiter or the end of the line may not be.</summary>
    private bool HasStrayBlank(ReadOnlySpan<byte> row, List<string> fields) =>
        fields.Exists(static field => field.StartsWith(' ') || field.EndsWith(' '))
        && (row[^1] == ' ' || row.IndexOf([(byte)' ', _delimiter]) >= 0
            || (!_isPadded && (row[0] == ' ' || row.IndexOf([_delimiter, (byte)' ']) >= 0)));
}
