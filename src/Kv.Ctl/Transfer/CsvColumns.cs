using System.Text;

namespace Kv.Ctl.Transfer;

/// <summary>Where a CSV file has its keys and values, by its header.</summary>
internal sealed class CsvColumns
{
    private readonly string[] _names;
    private readonly int _key;
    private readonly int _value;

    private CsvColumns(byte delimiter, string[] names, RowFields fields, bool isPadded)
    {
        _key = Array.FindIndex(names, fields.IsKey);
        _value = Array.FindIndex(names, fields.IsValue);
        IsPadded = isPadded;
        Delimiter = delimiter;
        _names = names;
    }

    public byte Delimiter { get; }

    /// <summary>
    /// Whether the header has a space after its delimiter, so that those of the rows are no data.
    /// </summary>
    public bool IsPadded { get; }

    /// <summary>
    /// A column that no row has a place for; null = there is none. Columns without a name may be there.
    /// </summary>
    public string? UnknownName => _names.Where((name, i) => i != _key && i != _value && name != "").FirstOrDefault();

    /// <summary>The columns that <paramref name="header"/> names; null when key and value are not among them.</summary>
    public static CsvColumns? Of(string header, RowFields wanted)
    {
        foreach (byte delimiter in ",;\t|"u8)
        {
            List<string> fields;
            try
            {
                fields = CsvCutter.Split(Encoding.UTF8.GetBytes(header), delimiter, isPadded: true);
            }
            catch (FormatException)
            {
                continue;
            }

            string[] names = [.. fields.Select(static field => field.Trim())];
            if (names.Count(wanted.IsKey) == 1 && names.Count(wanted.IsValue) == 1)
            {
                return new CsvColumns(
                    delimiter, names, wanted, header.Contains($"{(char)delimiter} ", StringComparison.Ordinal));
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
            List<string> fields = CsvCutter.Split(row, Delimiter, IsPadded);
            if (fields.TrueForAll(string.IsNullOrEmpty))
            {
                return null;
            }

            error = WhyBad(fields);
            if (error is not null)
            {
                return null;
            }

            string key = fields[_key];
            string value = fields[_value];
            return new RowText(new(key, Encoding: null), new(value, Encoding: null))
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

    private string? WhyBad(List<string> fields)
    {
        if (_names.Skip(fields.Count).FirstOrDefault(static name => name != "") is { } missing)
        {
            return $"it has {fields.Count} columns, and no '{missing}'";
        }

        string? unnamed = fields.Where((field, i) => field != "" && (i >= _names.Length || _names[i] == ""))
            .FirstOrDefault();
        return unnamed is null ? null : $"it has more columns than the header names: '{unnamed}'";
    }

    /// <summary>A space inside quotes is meant; one next to a delimiter or the end of the line may not be.</summary>
    private bool HasStrayBlank(ReadOnlySpan<byte> row, List<string> fields) =>
        fields.Exists(static field => field.StartsWith(' ') || field.EndsWith(' '))
        && (row[^1] == ' ' || row.IndexOf([(byte)' ', Delimiter]) >= 0
            || (!IsPadded && (row[0] == ' ' || row.IndexOf([Delimiter, (byte)' ']) >= 0)));
}
