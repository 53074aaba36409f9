using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Kv.Base;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// The rows of a text in whatever form people have them: lines of JSON, values of JSON over many lines, an array, the
/// output of etcdctl, or CSV. The beginning shows the form; a text in none of them is rejected before a row is read.
/// </summary>
internal sealed class RowReader : IDisposable
{
    /// <summary>How far the first lines are looked at to recognise the form.</summary>
    private const int HeadBytesMax = 64 * 1024;

    /// <summary>So many lines may stand above the header of a CSV file.</summary>
    private const int TitleLinesMax = 20;

    private readonly RecordReader _records;
    private readonly ImportOptions _options;
    private readonly Stream _input;
    private readonly ImportText _text;
    private readonly string _name;
    private readonly HashSet<string> _warned = [];
    private CsvColumns? _columns;
    private InputRecord? _again;
    private Notation _notation;

    private RowReader(Stream input, ImportText text, ImportOptions options)
    {
        _input = input;
        _text = text;
        _name = options.InputName;
        _options = options;
        _records = new RecordReader(text, RowJson.RowBytesMax) { KeepsHash = options.CheckpointPath is not null };

        // kvctl writes no other names, so such strings are themselves.
        _notation = options is { Notation: Notation.Unknown, Fields: not null } ? Notation.Text : options.Notation;
    }

    /// <summary>Readings that the author of the input may not have meant. The caller takes them out.</summary>
    public Queue<string> Warnings { get; } = new();

    /// <summary>How far the input was read, as it lies on the disk.</summary>
    public long InputOffset => _input.CanSeek ? _input.Position : Offset;

    /// <summary>Where an import may go on when the file has grown.</summary>
    public TextPosition Position => _records.Position;

    /// <summary>
    /// Whether every line stands for itself and comes as it is in the input. Else the text is worth nothing when it is
    /// cut short or damaged further on.
    /// </summary>
    public bool IsPlainLines => _records.Cutter is LineCutter && _text.IsPlain;

    private static ReadOnlySpan<byte> Mark => "\ufeff"u8;

    private long Number => _records.Number;

    private long Offset => _records.Offset;

    /// <param name="input">Stays the caller's.</param>
    /// <param name="options">Its name, and what the user has said about its form.</param>
    /// <param name="cancellationToken">Ends the wait for the first line.</param>
    public static async ValueTask<RowReader> OpenAsync(
        Stream input, ImportOptions options, CancellationToken cancellationToken)
    {
        ImportText text;
        try
        {
            // A read of a named pipe cannot be canceled.
            text = await ImportText.OpenAsync(input, cancellationToken).WaitAsync(cancellationToken);
        }
        catch (InvalidDataException cause)
        {
            throw CtlException.Failure($"{options.InputName} is corrupt or truncated: {cause.Message}", cause);
        }

        var reader = new RowReader(input, text, options);
        try
        {
            await reader.RecogniseAsync(cancellationToken);
            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>The next row, good or bad; null behind the last one.</summary>
    public async ValueTask<InputRow?> ReadAsync(CancellationToken cancellationToken)
    {
        InputRecord? next = _again ?? await ReadRecordAsync(cancellationToken);
        _again = null;
        return next is { } record ? Parse(record) : null;
    }

    /// <summary>Reads to the end, and fails when the text is corrupt or truncated, or its rows are ambiguous.</summary>
    public async ValueTask CheckWholeAsync(CancellationToken cancellationToken)
    {
        // In CSV with only two columns, only the cutter stops an import.
        bool parses = _records.Cutter is not LineCutter && _columns is not { UnknownName: null };
        while (await ReadRecordAsync(cancellationToken) is { } record)
        {
            if (!Utf8.IsValid(record.Bytes.Span))
            {
                throw CtlException.Failure(
                    string.Create(CultureInfo.InvariantCulture, $"{_name}:{record.Line}: {RowJson.NotUtf8}")
                        + "; save the file as UTF-8");
            }

            if (parses)
            {
                Parse(record);
            }
        }
    }

    /// <summary>
    /// Passes over what <paramref name="done"/> says was imported, and gives those rows to <paramref name="onRow"/>;
    /// false when the text does not begin with that.
    /// </summary>
    public async ValueTask<bool> SkipAsync(
        ImportCheckpoint done, Action<KeyValueRow> onRow, CancellationToken cancellationToken)
    {
        if (done.Line == 0 || done.Offset < Offset)
        {
            return done.Line == 0;
        }

        _records.Watch(done.Offset);
        InputRecord? last = null;
        while (Offset < done.Offset && await ReadRecordAsync(cancellationToken) is { } record)
        {
            last = record;
            if (Offset <= done.Offset && Parse(record).Row is { } row)
            {
                onRow(row);
            }
        }

        if (_records.WatchedHash != done.Sha256 || Number != done.Line)
        {
            return false;
        }

        // The last line may have grown since, if only by the LF after its CR.
        _again = Offset > done.Offset ? last : null;
        return true;
    }

    public void Dispose()
    {
        _records.Dispose();
        _text.Dispose();
    }

    private static InputRow Bad(InputRecord record, string error) =>
        new(record.Number, record.Line, record.IsWhole, Row: null, error);

    /// <exception cref="CtlException">The row can be read in two ways, and only the user can choose.</exception>
    private InputRow Parse(InputRecord record)
    {
        if (record.IsTooLong)
        {
            return Bad(record, $"it is longer than {RowJson.RowBytesMax} bytes");
        }

        if (record.Bytes.Span.IndexOfAnyExcept(" \t"u8) < 0)
        {
            return new InputRow(record.Number, record.Line, record.IsWhole, Row: null, Error: null);
        }

        if (_columns is not null)
        {
            return _columns.Read(record.Bytes.Span, out string? wrong) is { } fields
                ? Decide(record, fields)
                : new InputRow(record.Number, record.Line, record.IsWhole, Row: null, wrong);
        }

        return RowJson.TryRead(record.Bytes.Span, _options.Fields, out RowText row, out string? error)
            ? Decide(record, row)
            : Bad(record, error);
    }

    private InputRow Decide(InputRecord record, RowText text)
    {
        // Consul's dumps have no envelope, so an array of decoded rows looks the same.
        if ((text.Source, _records.Cutter, _options.Notation) is (RowSource.Etcd, EtcdCutter, _)
            or (RowSource.Consul, JsonCutter, not Notation.Text))
        {
            text = text.InDump();
        }
        else if ((text.Key.IsBase64InDump || text.Value.IsBase64InDump) && _options.Notation != Notation.Text)
        {
            throw CtlException.Failure(
                $"{_name}:{record.Line}: the row seems to come from a dump of etcd or Consul, and may be in base64, so "
                    + "the import stops before it; import the dump as it was written and without --key-field, or add "
                    + "--notation text if the strings are literal");
        }

        if (_notation == Notation.Unknown && text.IsAmbiguous)
        {
            throw CtlException.Failure(
                $"{_name}:{record.Line}: '{Shorten(text.Key.IsAmbiguous ? text.Key.Text : text.Value.Text)}' may be "
                    + "text or encoded bytes, so the import stops before this row; run it again with --notation kvctl "
                    + "if kvctl wrote the file, or with --notation text if such strings are literal");
        }

        if (text.UnreadExpiry is { } field && !_options.DropsTtl)
        {
            throw CtlException.Failure(
                $"{_name}:{record.Line}: '{Shorten(field)}' seems to make the key expire, and its copy would be "
                    + "permanent, so the import stops before this row; add --drop-ttl to accept that, or write the "
                    + """rows as {"key":"…","value":"…","expires":"2027-01-31T12:00:00Z"}""");
        }

        if (text.Warning is { } warning)
        {
            Warn(record, warning);
        }

        return new(record.Number, record.Line, record.IsWhole, text.ToRow(_notation, out string? error), error);
    }

    private async ValueTask<InputRecord?> ReadRecordAsync(CancellationToken cancellationToken)
    {
        try
        {
            InputRecord? record = await _records.ReadAsync(cancellationToken);
            if (record is { Number: 1 } first && first.Bytes.Span.StartsWith(Mark))
            {
                record = first with { Bytes = first.Bytes[Mark.Length..] };
            }

            if (record is { } doubtful && _records.Cutter.Doubt is { } doubt)
            {
                throw CtlException.Failure($"{_name}:{doubtful.Line}: {doubt}");
            }

            return record is null or { IsWhole: false } && _records.Cutter.MissingAtEnd is { } missing
                ? throw CtlException.Failure(
                    $"{_name} is truncated in or after line {record?.Line ?? _records.LastLine}: {missing}")
                : record;
        }
        catch (Exception cause) when (cause is InvalidDataException or DecoderFallbackException)
        {
            throw Corrupt(cause);
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> PeekAsync(int bytes, CancellationToken cancellationToken)
    {
        try
        {
            return await _records.PeekAsync(bytes, cancellationToken);
        }
        catch (Exception cause) when (cause is InvalidDataException or DecoderFallbackException)
        {
            throw Corrupt(cause);
        }
    }

    /// <summary>The libraries decode whole blocks, so the fault may be further on.</summary>
    private CtlException Corrupt(Exception cause) => CtlException.Failure(
        $"{_name} is corrupt or truncated in or after line {_records.LastLine}: it is not valid "
            + $"{(cause is DecoderFallbackException ? "UTF-16" : "gzip")} ({cause.Message})",
        cause);

    private async ValueTask RecogniseAsync(CancellationToken cancellationToken)
    {
        string head = await FirstLineAsync(cancellationToken);
        if (head.Contains('\0'))
        {
            throw CtlException.Failure($"{_name} {StrictText.Invalid}: it has NUL bytes; nothing was imported");
        }

        RowFields fields = _options.Fields ?? RowFields.Usual;
        if (await IsOfEtcdAsync(head, cancellationToken))
        {
            _records.Cutter = new EtcdCutter();
            return;
        }

        if (head is "{" || IsArrayStart(head))
        {
            _records.Cutter = new JsonCutter();
            return;
        }

        if (head.Length == 0 || head[0] == '{')
        {
            return;
        }

        if (head.StartsWith("sep=", StringComparison.OrdinalIgnoreCase))
        {
            await SkipLineAsync(cancellationToken);
            head = await FirstLineAsync(cancellationToken);
        }

        _columns = CsvColumns.Of(head, fields, _options.Quotes) ?? await SkipTitleAsync(fields, cancellationToken);
        if (_columns is not null)
        {
            if (_options.Fields is null && _columns.UnknownName is { } unknown)
            {
                throw CtlException.Failure(
                    $"{_name} has a column '{unknown}' beside key and value; {RowFields.Advice}; nothing was imported");
            }

            // No version of kvctl has written CSV: its strings are themselves.
            _notation = _notation == Notation.Unknown ? Notation.Text : _notation;
            _records.Cutter = _columns.Cutter;
            await SkipLineAsync(cancellationToken);
            return;
        }

        // A bad line at the beginning is one bad line, as anywhere, if there are rows behind it.
        ReadOnlyMemory<byte> ahead = await PeekAsync(HeadBytesMax, cancellationToken);
        if (ahead.Span.IndexOf("\n{"u8) < 0)
        {
            throw CtlException.Failure(
                $"{_name} has no format that import reads: lines of JSON such as "
                    + """{"key":"k","value":"v"}, an array of them, or CSV whose header names the columns """
                    + $"'{fields.Key}' and '{fields.Value}', once each; it begins with '{Shorten(head)}'. "
                    + "Add such a header, or name its columns with --key-field and --value-field");
        }
    }

    /// <summary>The first line shows it, unless a tool has spread the output over many.</summary>
    private async ValueTask<bool> IsOfEtcdAsync(string head, CancellationToken cancellationToken) => EtcdCutter.IsStart(
        head is "{" ? Encoding.UTF8.GetString((await PeekAsync(EtcdCutter.StartBytes, cancellationToken)).Span) : head);

    /// <summary>A title such as "[Draft] Prices" is none.</summary>
    private static bool IsArrayStart(string line) =>
        line.StartsWith('[') && !(line[1..].TrimStart() is [char first, ..] && char.IsLetter(first)
            && !line.Contains('{', StringComparison.Ordinal));

    /// <summary>Takes the lines above a header, and returns its columns; null = the text has no header.</summary>
    private async ValueTask<CsvColumns?> SkipTitleAsync(RowFields fields, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> ahead = await PeekAsync(HeadBytesMax, cancellationToken);
        string[] lines =
        [
            .. Encoding.UTF8.GetString(ahead.Span).TrimStart('\ufeff').Split('\r', '\n')
                .Select(static line => line.Trim(' ', '\t')).Where(static line => line != "")
                .TakeWhile(static line => line[0] != '{').Take(TitleLinesMax + 1),
        ];
        int count = Array.FindIndex(lines, line => CsvColumns.Of(line, fields, _options.Quotes) is not null);
        if (count < 0)
        {
            return null;
        }

        CsvColumns columns = CsvColumns.Of(lines[count], fields, _options.Quotes)!;
        if (lines.Take(count).FirstOrDefault(columns.FitsRow) is { } row)
        {
            throw CtlException.Failure(
                $"{_name}: '{Shorten(row)}' is above the header, and may be a title or a row; remove it, or move the "
                    + "header to the top; nothing was imported");
        }

        for (int i = 0; i < count; i++)
        {
            await SkipLineAsync(cancellationToken);
        }

        Warnings.Enqueue(
            $"{_name}: skipped {QuantityText.Of(count, "line", "lines")} above the header, from '{Shorten(lines[0])}'");
        return columns;
    }

    /// <summary>Takes the next line that is not blank.</summary>
    private async ValueTask SkipLineAsync(CancellationToken cancellationToken)
    {
        while (await ReadRecordAsync(cancellationToken) is { } record && record.Bytes.Span.Trim(" \t"u8).IsEmpty)
        {
        }
    }

    // Without a byte-order mark and blanks around it; what is not UTF-8 is named by the line later. Empty = no line.
    private async ValueTask<string> FirstLineAsync(CancellationToken cancellationToken)
    {
        int length = 0;
        while (true)
        {
            ReadOnlyMemory<byte> head = await PeekAsync(length + 1, cancellationToken);
            bool isAll = head.Length <= length || head.Length >= HeadBytesMax;
            length = head.Length;
            bool isMarked = head.Span.StartsWith(Mark);
            ReadOnlySpan<byte> text = isMarked ? head.Span[Mark.Length..] : head.Span;
            text = text.TrimStart(" \t\r\n"u8);
            int end = text.IndexOfAny((byte)'\n', (byte)'\r');
            if (end >= 0 || isAll)
            {
                return Encoding.UTF8.GetString(end < 0 ? text : text[..end]).Trim();
            }
        }
    }

    /// <summary>Each warning is given once, for the first line that it applies to.</summary>
    private void Warn(InputRecord record, string text)
    {
        if (_warned.Add(text))
        {
            Warnings.Enqueue(string.Create(CultureInfo.InvariantCulture, $"{_name}:{record.Line}: {text}"));
        }
    }

    private static string Shorten(string text) => text.Length <= 70 ? text : text[..70] + "…";
}

/// <summary>What became of one record.</summary>
/// <param name="Number">Counts all records, blank ones too.</param>
/// <param name="Line">The line that it begins in.</param>
/// <param name="IsWhole">False = the text ends within it, or behind it without what ends a record.</param>
/// <param name="Row">Null when it is blank or bad.</param>
/// <param name="Error">Why it is bad; null otherwise.</param>
internal readonly record struct InputRow(
    long Number, long Line, bool IsWhole, KeyValueRow? Row, string? Error);
