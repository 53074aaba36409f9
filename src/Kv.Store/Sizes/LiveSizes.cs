// Owns the estimate of the keys and values that a range has now. The engine knows only the bytes of its files, which
// are compressed, and keep deleted and overwritten rows for a long time. So a range is divided into pieces, and the
// first rows of each show how many live bytes a byte of its tables stands for. Unflushed rows are counted.
// Of the values in blob files only a few are read, since their keys in the tables show how many they are.
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Sizes;

/// <summary>For one measurement, by one thread.</summary>
internal sealed class LiveSizes(IEngine engine)
{
    private const long PieceBytesMin = 1 << 20;

    /// <summary>Files are measured in blocks, so a sample has to span many.</summary>
    private const long SampleBytes = 384 << 10;
    private const long SampleFileBytesMin = 32 << 10;
    private const long BlobSampleBytes = 2 << 20;

    /// <summary>After so many bytes, a piece with more than a few rows is taken to be like the earlier ones.</summary>
    private const long SampledBytesMax = 96 << 20;
    private const long FewRowsBytes = 8 << 10;

    /// <summary>Keys can be so skewed that halving a range hardly divides its bytes.</summary>
    private const int HalvingsPerPieceMax = 8;

    private long _readBytes;
    private (long Live, long Files) _sampled;
    private (long Bytes, long Count) _blobs;

    /// <summary>Divides ranges into about so many pieces, each of which begins and ends with a live key.</summary>
    public List<Piece> Divide(IReadOnlyList<Piece> ranges, int count)
    {
        long bytesMax = Math.Max(PieceBytesMin, ranges.Sum(FileBytesOf) / count);
        int halvingsLeft = HalvingsPerPieceMax * count;
        List<Piece> pieces = [];
        var open = new Queue<Piece>(ranges);
        while (open.TryDequeue(out Piece range))
        {
            if (Trim(range) is not { } piece)
            {
                continue;
            }

            byte[] middle = [.. SplitKeyFinder.Between(piece.Start, piece.End.AsSpan(..^1))];
            bool canHalve = middle.AsSpan().SequenceCompareTo(piece.Start) > 0;
            if (canHalve && FileBytesOf(piece) > bytesMax && halvingsLeft-- > 0)
            {
                open.Enqueue(piece with { End = middle });
                open.Enqueue(piece with { Start = middle });
            }
            else
            {
                pieces.Add(piece);
            }
        }

        return pieces;
    }

    public long FileBytesOf(Piece piece)
    {
        (ulong tables, ulong blobs) = engine.EstimateFileBytes(piece.Start, piece.End);
        return (long)(tables + blobs);
    }

    public PrefixSize Measure(Piece piece)
    {
        bool samples = _readBytes < SampledBytesMax;
        List<byte[]> blobKeys = [];
        (long bytes, byte[]? next) = samples ? ReadSample(piece, blobKeys) : Read(piece, FewRowsBytes, blobKeys);
        bytes += blobKeys.Count == 0 ? 0 : blobKeys.Count * MeanBlobBytes(blobKeys);
        long unflushed = UnflushedBytesOf(piece with { End = next ?? piece.End });
        if (next is not null)
        {
            Piece rest = piece with { Start = next };
            (ulong tables, ulong blobs) = engine.EstimateFileBytes(rest.Start, rest.End);
            double ratio = RatioOf(bytes - unflushed, samples ? piece with { End = next } : null);
            long restUnflushed = UnflushedBytesOf(rest);

            // Large values can be so rare that the sample has none.
            bytes += restUnflushed + (long)(ratio * tables) + (blobKeys.Count == 0 ? (long)blobs : 0);
            unflushed += restUnflushed;
        }

        return new PrefixSize { Bytes = (ulong)bytes, DiskBytes = (ulong)(FileBytesOf(piece) + unflushed) };
    }

    private static long BytesOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored) =>
        KeySpace.ToUser(key).Length + StoredValue.Read(stored, out _).Length;

    private long TableBytesOf(Piece piece) => (long)engine.EstimateFileBytes(piece.Start, piece.End).Tables;

    /// <summary>It reads on while its rows are unflushed, or compress too well to show in a file's size.</summary>
    private (long Bytes, byte[]? Next) ReadSample(Piece piece, List<byte[]> blobKeys)
    {
        (long bytes, byte[]? next) = Read(piece, SampleBytes, blobKeys);
        while (next is not null && _readBytes < SampledBytesMax
            && TableBytesOf(piece with { End = next }) < SampleFileBytesMin)
        {
            (long more, next) = Read(piece with { Start = next }, Math.Max(SampleBytes, bytes), blobKeys);
            bytes += more;
        }

        return (bytes, next);
    }

    /// <summary>Returns the bytes of the rows outside blob files, and the first key that was not read.</summary>
    private (long Bytes, byte[]? Next) Read(Piece piece, long bytesMax, List<byte[]> blobKeys)
    {
        using IEngineIterator rows = engine.WalkKeys(piece.Start, piece.End);
        long bytes = 0;
        long end = _readBytes + bytesMax;
        for (rows.SeekToFirst(); rows.Valid && _readBytes < end; rows.Next())
        {
            _readBytes += rows.Key.Length + rows.Value.Length;
            if (rows.Value.IsEmpty)
            {
                blobKeys.Add(rows.Key.ToArray());
            }
            else
            {
                bytes += BytesOf(rows.Key, rows.Value);
            }
        }

        return (bytes, rows.Valid ? rows.Key.ToArray() : null);
    }

    /// <summary>Of a few rows from all over the list. After enough reading, it is that of the earlier lists.</summary>
    private long MeanBlobBytes(List<byte[]> keys)
    {
        if (_readBytes >= SampledBytesMax && _blobs.Count > 0)
        {
            return _blobs.Bytes / _blobs.Count;
        }

        (long bytes, int count) = (0, 0);
        for (; count < keys.Count && bytes < BlobSampleBytes; count++)
        {
            // Steps of the golden ratio spread any number of samples evenly.
            byte[] key = keys[(int)(count * 0.618034 % 1 * keys.Count)];
            bytes += engine.Get(ColumnFamily.Data, key) is { } stored ? BytesOf(key, stored) : 0;
        }

        _readBytes += bytes;
        _blobs = (_blobs.Bytes + bytes, _blobs.Count + count);
        return bytes / count;
    }

    private long UnflushedBytesOf(Piece piece)
    {
        using IEngineIterator rows = engine.WalkUnflushed(piece.Start, piece.End);
        long bytes = 0;
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            bytes += BytesOf(rows.Key, rows.Value);
        }

        return bytes;
    }

    /// <summary>Live bytes for each byte of tables: in the sample, or in the earlier ones if it is in none.</summary>
    private double RatioOf(long liveBytes, Piece? sample)
    {
        long fileBytes = sample is { } known ? TableBytesOf(known) : 0;
        if (fileBytes == 0)
        {
            return _sampled.Files == 0 ? 1 : (double)_sampled.Live / _sampled.Files;
        }

        // Rows may have been written between the readings.
        liveBytes = Math.Max(0, liveBytes);
        _sampled = (_sampled.Live + liveBytes, _sampled.Files + fileBytes);
        return (double)liveBytes / fileBytes;
    }

    private Piece? Trim(Piece range)
    {
        using IEngineIterator keys = engine.WalkKeys(range.Start, range.End);
        keys.SeekToFirst();
        if (!keys.Valid)
        {
            return null;
        }

        byte[] first = keys.Key.ToArray();
        keys.SeekToLast();
        return new Piece(first, [.. keys.Key, 0]);
    }
}
