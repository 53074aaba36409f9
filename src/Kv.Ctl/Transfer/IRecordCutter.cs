using System.Buffers;

namespace Kv.Ctl.Transfer;

/// <summary>Knows where records end. Keeps what it needs to go on where the bytes that have come so far stop.</summary>
internal interface IRecordCutter
{
    /// <summary>A new record begins.</summary>
    void Begin();

    /// <summary>
    /// Length of the record that <paramref name="bytes"/> begin with, what parts it from the next included; -1 = it
    /// goes on behind them.
    /// </summary>
    /// <param name="bytes">All of the record that has come so far.</param>
    /// <param name="scanned">How many of them need not be looked at again; moved on.</param>
    /// <param name="isAtEnd">Nothing comes behind them.</param>
    int FindEnd(ReadOnlySpan<byte> bytes, ref int scanned, bool isAtEnd);

    /// <summary>The record without what parts it from others.</summary>
    ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> record);

    /// <summary>At the end of the text: why it cannot be all of it; null = it can.</summary>
    string? MissingAtEnd { get; }

    /// <summary>Why the last record's author may have meant other bounds, with advice; null = no doubt.</summary>
    string? Doubt => null;
}

/// <summary>A record a line, whatever ends it: LF, CR LF or CR.</summary>
internal sealed class LineCutter : IRecordCutter
{
    public string? MissingAtEnd => null;

    public void Begin()
    {
    }

    public int FindEnd(ReadOnlySpan<byte> bytes, ref int scanned, bool isAtEnd)
    {
        int found = bytes[scanned..].IndexOfAny((byte)'\n', (byte)'\r');
        scanned = found < 0 ? bytes.Length : scanned + found;
        return found < 0 ? -1 : EndBehind(bytes, scanned, isAtEnd);
    }

    public ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> record) => record.TrimEnd("\r\n"u8);

    /// <summary>Where the line end at <paramref name="at"/> ends; -1 = only the next byte tells.</summary>
    public static int EndBehind(ReadOnlySpan<byte> bytes, int at, bool isAtEnd) => bytes[at..] switch
    {
        [(byte)'\r', (byte)'\n', ..] => at + 2,
        [(byte)'\r'] when !isAtEnd => -1,
        _ => at + 1,
    };
}

/// <summary>
/// A record a value: the elements of an array, or values one after the other, over as many lines as they like. Whether
/// each is right is for their reader to say.
/// </summary>
internal sealed class JsonCutter : IRecordCutter
{
    /// <summary>What may stand between values; a byte-order mark before the first.</summary>
    private static readonly SearchValues<byte> BetweenValues = SearchValues.Create(" \t\r\n,[]\ufeff"u8);

    private int _openArrays;
    private int _depth;
    private bool _isInString;
    private bool _isEscaped;
    private bool _isBegun;

    public string? MissingAtEnd => _isBegun && (_depth > 0 || _isInString)
        ? "its last row does not end"
        : _openArrays > 0 ? "the array does not end" : null;

    public void Begin()
    {
        _depth = 0;
        _isInString = false;
        _isEscaped = false;
        _isBegun = false;
    }

    public int FindEnd(ReadOnlySpan<byte> bytes, ref int scanned, bool isAtEnd)
    {
        for (; scanned < bytes.Length; scanned++)
        {
            byte next = bytes[scanned];
            if (_isInString)
            {
                if (!_isEscaped && next != (byte)'"' && next != (byte)'\\')
                {
                    int run = bytes[scanned..].IndexOfAny((byte)'"', (byte)'\\');
                    scanned = run < 0 ? bytes.Length - 1 : scanned + run - 1;
                    continue;
                }

                _isInString = _isEscaped || next != (byte)'"';
                _isEscaped = !_isEscaped && next == (byte)'\\';
                if (!_isInString && _depth == 0)
                {
                    return scanned + 1;
                }
            }
            else if (TakeOutside(next) is var length and >= 0)
            {
                return scanned + length;
            }
        }

        return -1;
    }

    public ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> record)
    {
        int start = record.Span.IndexOfAnyExcept(BetweenValues);
        return start < 0 ? default : record[start..];
    }

    // How many of one byte belong to the value that ends with it; -1 = none ends.
    private int TakeOutside(byte next)
    {
        bool isBetween = BetweenValues.Contains(next);
        if (!_isBegun)
        {
            _openArrays += next switch { (byte)'[' => 1, (byte)']' => -1, _ => 0 };
            _isBegun = !isBetween;
            _isInString = next == (byte)'"';
            _depth = next == (byte)'{' ? 1 : 0;
            return -1;
        }

        if (_depth == 0 && isBetween)
        {
            return 0;
        }

        _isInString = next == (byte)'"';
        _depth += next switch { (byte)'{' or (byte)'[' => 1, (byte)'}' or (byte)']' => -1, _ => 0 };
        return _depth == 0 && next == (byte)'}' ? 1 : -1;
    }
}
