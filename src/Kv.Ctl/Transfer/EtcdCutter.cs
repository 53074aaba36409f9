using System.Text.RegularExpressions;

namespace Kv.Ctl.Transfer;

/// <summary>
/// A record for each element of <c>kvs</c> in the output of <c>etcdctl get -w json</c>, which is one line of any
/// length. Several such outputs may follow each other.
/// </summary>
internal sealed partial class EtcdCutter : IRecordCutter
{
    /// <summary>So much of a text shows whether it is such an output.</summary>
    public const int StartBytes = 64;

    /// <summary>Inside the response and its array.</summary>
    private const int ArrayDepth = 2;

    private int _depth;
    private int _rowStart;
    private bool _isInString;
    private bool _isEscaped;
    private bool _hasMore;

    public string? MissingAtEnd => _depth > 0 ? "the output of etcdctl does not end"
        : _hasMore ? "etcd has more keys; run etcdctl without --limit, or remove \"more\" from the file"
        : null;

    public string? Doubt { get; private set; }

    public static bool IsStart(string text) => ResponseStart().IsMatch(text);

    public void Begin() => _rowStart = -1;

    public int FindEnd(ReadOnlySpan<byte> bytes, ref int scanned, bool isAtEnd)
    {
        for (; scanned < bytes.Length; scanned++)
        {
            byte next = bytes[scanned];
            if (_isInString)
            {
                _isInString = _isEscaped || next != '"';
                _isEscaped = !_isEscaped && next == '\\';
                continue;
            }

            if (_depth == 0 && !"{ \t\r\n\ufeff"u8.Contains(next))
            {
                Doubt = "other text follows the output of etcdctl; remove it";
            }

            // "more" is the only boolean of a response.
            _hasMore = (_depth, (char)next) switch { (0, '{') => false, (1, 't') => true, _ => _hasMore };
            _isInString = next == '"';
            _rowStart = _depth == ArrayDepth && next == '{' ? scanned : _rowStart;
            _depth += next switch { (byte)'{' or (byte)'[' => 1, (byte)'}' or (byte)']' => -1, _ => 0 };
            if (_depth == ArrayDepth && next == '}')
            {
                return scanned + 1;
            }
        }

        return -1;
    }

    /// <summary>What follows the last element is a blank record.</summary>
    public ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> record) => _rowStart < 0 ? default : record[_rowStart..];

    [GeneratedRegex("""^\uFEFF?\s*\{\s*"header"\s*:\s*\{\s*"cluster_id" """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex ResponseStart();
}
