using System.IO.Compression;
using System.Text;
using Kv.Base;

namespace Kv.Ctl.Transfer;

/// <summary>
/// The input of an import as UTF-8: gzip is decompressed, and UTF-16 is converted. UTF-8 comes unchecked, since its
/// reader knows the line. A byte-order mark stays, since the offsets of checkpoints count it.
/// </summary>
internal sealed class ImportText : ReadOnlyStream
{
    private readonly PeekedStream _input;
    private readonly GZipStream? _gzip;
    private readonly Stream _text;

    private ImportText(PeekedStream input, GZipStream? gzip, Stream text)
    {
        _input = input;
        _gzip = gzip;
        _text = text;
    }

    /// <summary>Whether the text has the very bytes of the input.</summary>
    public bool IsPlain => _text == _input;

    /// <param name="input">Stays the caller's.</param>
    /// <param name="cancellationToken">Cancels the wait for the first bytes.</param>
    /// <exception cref="InvalidDataException">The gzip file is corrupt or truncated.</exception>
    public static async Task<ImportText> OpenAsync(Stream input, CancellationToken cancellationToken)
    {
        byte[] start = await StartOfAsync(input, cancellationToken);
        var whole = new PeekedStream(start, input);
        Stream text = whole;
        GZipStream? gzip = null;
        if (start is [0x1f, 0x8b])
        {
            gzip = new GZipStream(whole, CompressionMode.Decompress);
            start = await StartOfAsync(gzip, cancellationToken);
            text = new PeekedStream(start, gzip);
        }

        return new ImportText(whole, gzip, StrictText.EncodingOf(start) is UnicodeEncoding utf16
            ? Encoding.CreateTranscodingStream(text, utf16, Encoding.UTF8)
            : text);
    }

    /// <exception cref="InvalidDataException">The gzip file is corrupt or truncated.</exception>
    /// <exception cref="DecoderFallbackException">The UTF-16 is invalid.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = await _text.ReadAsync(buffer, cancellationToken);

        // The library silently stops at a further gzip member whose header is corrupt.
        return count > 0 || _input.IsAtEnd ? count : throw new InvalidDataException("other bytes follow its gzip data");
    }

    public override int Read(Span<byte> buffer) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        _text.Dispose();
        _gzip?.Dispose();
        base.Dispose(disposing);
    }

    private static async Task<byte[]> StartOfAsync(Stream stream, CancellationToken cancellationToken)
    {
        byte[] start = new byte[2];
        int count = await stream.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, cancellationToken);
        return start[..count];
    }
}
