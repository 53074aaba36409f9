// Owns the estimate of the keys and values that a range has now. The engine knows only the bytes of its files, which
// are compressed, and keep deleted and overwritten rows for a long time. So a range is divided into pieces, and the
// first rows of each show how many live bytes a byte of its files stands for. Unflushed rows are counted.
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

    /// <summary>After so many bytes, a piece with more than a few rows is taken to be like the earlier ones.</summary>
    private const long SampledBytesMax = 96 << 20;
    private const long FewRowsBytes = 8 << 10;

    /// <summary>Keys can be so skewed that halving a range hardly divides its bytes.</summary>
    private const int HalvingsPerPieceMax = 8;

    private long _readBytes;
    private (long Live, long Files) _sampled;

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
        (long bytes, byte[]? next) = Read(
            engine.Walk(ColumnFamily.Data, piece.Start, piece.End), samples ? SampleBytes : FewRowsBytes);
        _readBytes += bytes;
        long unflushed = UnflushedBytesOf(piece with { End = next ?? piece.End });
        if (next is not null)
        {
            Piece rest = piece with { Start = next };
            (ulong tables, ulong blobs) = engine.EstimateFileBytes(rest.Start, rest.End);

            // The engine itself estimates blobs from samples, which say nothing about a few rows.
            double ratio = blobs > tables ? 1 : RatioOf(bytes - unflushed, samples ? piece with { End = next } : null);
            long restUnflushed = UnflushedBytesOf(rest);
            bytes += restUnflushed + (long)(ratio * (tables + blobs));
            unflushed += restUnflushed;
        }

        return new PrefixSize { Bytes = (ulong)bytes, DiskBytes = (ulong)(FileBytesOf(piece) + unflushed) };
    }

    /// <summary>Returns the bytes, and the first key that was not read. It disposes of the iterator.</summary>
    private static (long Bytes, byte[]? Next) Read(IEngineIterator rows, long bytesMax)
    {
        using (rows)
        {
            long bytes = 0;
            for (rows.SeekToFirst(); rows.Valid && bytes < bytesMax; rows.Next())
            {
                bytes += KeySpace.ToUser(rows.Key).Length + StoredValue.Read(rows.Value, out _).Length;
            }

            return (bytes, rows.Valid ? rows.Key.ToArray() : null);
        }
    }

    private long UnflushedBytesOf(Piece piece) =>
        Read(engine.WalkUnflushed(piece.Start, piece.End), long.MaxValue).Bytes;

    /// <summary>Live bytes for each byte of files: in the sample, or in the earlier ones if it has no files.</summary>
    private double RatioOf(long liveBytes, Piece? sample)
    {
        long fileBytes = sample is { } known ? FileBytesOf(known) : 0;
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
