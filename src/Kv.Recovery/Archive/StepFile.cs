using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Archive;

/// <summary>
/// An open file of steps. It stays readable when the service merges or removes it. Any thread may read it, and each
/// read checks its bytes: a corrupt one throws <see cref="DamagedBackupException"/>.
/// </summary>
internal sealed class StepFile : IDisposable
{
    private readonly IFile _file;
    private readonly FileSection _revisions;
    private readonly Lazy<List<RowBlock>> _blocks;

    private StepFile(IFile file, StepName name)
    {
        _file = file;
        Bytes = file.Length;
        (Summary, FileSection index, _revisions) = Decode(FindSummary(), bytes => StepFormat.ReadSummary(bytes, name));
        _blocks = new(() => Decode(index, StepFormat.ReadIndex));
    }

    public StepSummary Summary { get; }

    public StepName Name => Summary.Name;

    public long Bytes { get; }

    public IReadOnlyList<RowBlock> Blocks => _blocks.Value;

    /// <exception cref="DamagedBackupException">It is missing, truncated, corrupt or of a newer format.</exception>
    public static StepFile Open(IFileSystem files, string folder, StepName name)
    {
        string path = Path.Combine(folder, name.ToString());
        IFile file = RegionFileReader.Open(files, path, path);
        try
        {
            return new StepFile(file, name);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>The revisions of each step's view.</summary>
    public IReadOnlyList<RevisionMap> ReadRevisions()
    {
        List<RevisionMap> ofSteps = Decode(_revisions, StepFormat.ReadRevisions);
        return ofSteps.Count == Summary.Steps.Count ? ofSteps : throw Damaged("it lacks the revisions of some steps");
    }

    /// <summary>The block's rows in the range, by rising keys, and those of one key by rising steps.</summary>
    public IEnumerable<StepRow> ReadRows(RowBlock block, KvRange range)
    {
        byte[] bytes = Decode(block.Section, static bytes => bytes);
        for (int offset = 0; offset < bytes.Length;)
        {
            StepRow row = ReadRow(bytes, ref offset);
            if (range.Contains(row.Row.Key))
            {
                yield return row;
            }
            else if (row.Row.Key.Span.SequenceCompareTo(range.Start.Span) > 0)
            {
                yield break;
            }
        }
    }

    /// <summary>Reads all of the file, and returns the number of its rows.</summary>
    public long Verify()
    {
        _ = ReadRevisions();
        return Blocks.SelectMany(block => ReadRows(block, KvRange.All)).LongCount();
    }

    public void Dispose() => _file.Dispose();

    private StepRow ReadRow(byte[] block, ref int offset)
    {
        try
        {
            var reader = new SpanReader(block.AsSpan(offset));
            long step = Name.First + reader.ReadVarInt32(Summary.Steps.Count - 1);
            offset = block.Length - reader.Remaining;
            return new StepRow(step, RowCodec.Read(block, ref offset));
        }
        catch (MalformedDataException e)
        {
            throw Damaged(e.Message);
        }
    }

    private FileSection FindSummary()
    {
        const string Truncated = "the file is truncated, or its end is corrupt";
        ReadOnlySpan<byte> wanted = StepFormat.Header;
        if (Bytes < wanted.Length + StepFormat.TrailerBytes)
        {
            throw Damaged(Truncated);
        }

        byte[] header = Read(0, wanted.Length);
        if (!wanted.SequenceEqual(header))
        {
            throw Damaged(header.AsSpan().StartsWith(wanted[..^1])
                ? $"the file has the format {header[^1]}, and this kvctl reads only {StepFormat.Version}"
                : "the file is not a file of steps");
        }

        var trailer = new SpanReader(Read(Bytes - StepFormat.TrailerBytes, StepFormat.TrailerBytes));
        (uint length, uint checksum) = (trailer.ReadUInt32(), trailer.ReadUInt32());
        long offset = Bytes - StepFormat.TrailerBytes - length;
        return length > 0 && length <= Array.MaxLength && offset >= wanted.Length
            ? new FileSection(offset, (int)length, checksum)
            : throw Damaged(Truncated);
    }

    private T Decode<T>(FileSection section, Func<byte[], T> decode)
    {
        byte[] bytes = section.End <= Bytes
            ? Read(section.Offset, section.Length)
            : throw Damaged($"the file ends before byte {section.End}");
        try
        {
            return Crc32C.Compute(bytes) == section.Checksum
                ? decode(bytes)
                : throw Damaged($"the bytes from {section.Offset} on do not match their checksum");
        }
        catch (MalformedDataException e)
        {
            throw Damaged(e.Message);
        }
    }

    private byte[] Read(long offset, int length)
    {
        byte[] bytes = new byte[length];
        RegionFileReader.ReadAll(_file, _file.Path, offset, bytes);
        return bytes;
    }

    private DamagedBackupException Damaged(string reason) => new(_file.Path, reason);
}
