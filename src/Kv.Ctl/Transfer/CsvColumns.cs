using System.Text;

namespace Kv.Ctl.Transfer;

/// <summary>Where a CSV file has its keys and values, by its first line.</summary>
internal sealed class CsvColumns
{
    private readonly string[] _names;

    private CsvColumns(byte delimiter, string[] names, bool isPadded)
    {
        IsPadded = isPadded;
        Delimiter = delimiter;
        _names = names;
    }

    public byte Delimiter { get; }

    /// <summary>
    /// Whether the first line has a space after its delimiter, so that those of the rows are no data.
    /// </summary>
    public bool IsPadded { get; }

    /// <summary>
    /// A column that no row has a place for; null = there is none. Columns without a name may be there.
    /// </summary>
    public string? UnknownName => _names.FirstOrDefault(static name => name is not ("key" or "value" or ""));

    /// <summary>The columns that <paramref name="header"/> names; null when key and value are not among them.</summary>
    public static CsvColumns? Of(string header)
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

            string[] names = [.. fields.Select(static field => field.Trim().ToLowerInvariant())];
            if (names.Count(static name => name == "key") == 1 && names.Count(static name => name == "value") == 1)
            {
                return new CsvColumns(
                    delimiter, names, header.Contains($"{(char)delimiter} ", StringComparison.Ordinal));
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

            string key = "";
            string value = "";
            for (int i = 0; i < Math.Max(fields.Count, _names.Length); i++)
            {
                string name = i < _names.Length ? _names[i] : "";
                if (i >= fields.Count && name.Length > 0)
                {
                    error = $"it has {fields.Count} columns, and no '{name}'";
                    return null;
                }

                string field = i < fields.Count ? fields[i] : "";
                key = name == "key" ? field : key;
                value = name == "value" ? field : value;
                if (name.Length == 0 && field.Length > 0)
                {
                    error = $"it has more columns than the first line names: '{field}'";
                    return null;
                }
            }

            return new RowText(new(key, Encoding: null), new(value, Encoding: null))
            {
                Warning =
                    HasStrayBlank(row, fields) ? "a field begins or ends with a space, which is imported too" : null,
            };
        }
        catch (FormatException cause)
        {
            error = cause.Message;
            return null;
        }
    }

    /// <summary>A space inside quotes is meant; one next to a delimiter or the end of the line may not be.</summary>
    private bool HasStrayBlank(ReadOnlySpan<byte> row, List<string> fields) =>
        fields.Exists(static field => field.StartsWith(' ') || field.EndsWith(' '))
        && (row[^1] == ' ' || row.IndexOf([(byte)' ', Delimiter]) >= 0
            || (!IsPadded && (row[0] == ' ' || row.IndexOf([Delimiter, (byte)' ']) >= 0)));
}
