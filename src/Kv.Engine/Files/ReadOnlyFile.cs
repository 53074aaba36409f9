// Owns one open file of a ReadOnlyFileSystem: real bytes below, what was written on top. Its users write little, so
// writes are kept as they came and looked through on each read.
using Kv.Base;
using Kv.Os;

namespace Kv.Engine.Files;

/// <summary>Bytes of a file: those of a real one up to a length, then zeros, then the writes in their order.</summary>
/// <param name="realPath">Null = it begins empty.</param>
internal sealed class FileContent(string? realPath)
{
    private readonly List<(long Offset, byte[] Bytes)> _writes = [];

    public string? RealPath { get; } = realPath;

    /// <summary>Of the real file, what still counts.</summary>
    public long RealLength { get; private set; } = long.MaxValue;

    /// <summary>Null = it is as long as the real file.</summary>
    public long? Length { get; private set; } = realPath is null ? 0 : null;

    public bool IsChanged => Length is not null;

    public void Write(long offset, ReadOnlySpan<byte> data, long length)
    {
        _writes.Add((offset, data.ToArray()));
        Length = Math.Max(length, offset + data.Length);
    }

    public void SetLength(long length)
    {
        Length = length;
        RealLength = Math.Min(RealLength, length);
        for (int i = 0; i < _writes.Count; i++)
        {
            (long offset, byte[] bytes) = _writes[i];
            _writes[i] = (offset, bytes[..(int)Math.Clamp(length - offset, 0, bytes.Length)]);
        }
    }

    /// <summary>Lays the writes over what was read from <paramref name="offset"/> on.</summary>
    public void Cover(long offset, Span<byte> read)
    {
        foreach ((long start, byte[] bytes) in _writes)
        {
            long from = Math.Max(start, offset);
            long to = Math.Min(start + bytes.Length, offset + read.Length);
            if (from < to)
            {
                bytes.AsSpan((int)(from - start), (int)(to - from)).CopyTo(read[(int)(from - offset)..]);
            }
        }
    }
}

internal sealed class ReadOnlyFile : IFile
{
    private readonly FileContent _content;
    private readonly Action<FileContent> _onChanged;
    private readonly PosixFile? _real;

    public ReadOnlyFile(string path, FileContent content, Action<FileContent> onChanged)
    {
        Path = path;
        _content = content;
        _onChanged = onChanged;
        _real = content.RealPath is { } real ? PosixFile.Open(real, OpenMode.Read, SyncSites.FileOpen) : null;
    }

    public string Path { get; }

    public long Length => _content.Length ?? _real!.Length;

    public int ReadAt(long offset, Span<byte> destination)
    {
        Invariant.Require(offset >= 0);
        if (!_content.IsChanged)
        {
            return _real!.ReadAt(offset, destination);
        }

        Span<byte> read = destination[..(int)Math.Clamp(Length - offset, 0, destination.Length)];
        int real = (int)Math.Clamp(_content.RealLength - offset, 0, read.Length);
        int done = _real?.ReadAt(offset, read[..real]) ?? 0;
        read[done..].Clear();
        _content.Cover(offset, read);
        return read.Length;
    }

    public void WriteAt(long offset, ReadOnlySpan<byte> data, string site)
    {
        Invariant.Require(offset >= 0);
        _content.Write(offset, data, Length);
        _onChanged(_content);
    }

    public void Allocate(long length, string site)
    {
        if (length > Length)
        {
            _content.Write(length, [], Length);
            _onChanged(_content);
        }
    }

    public void Truncate(long length, string site)
    {
        _content.SetLength(length);
        _onChanged(_content);
    }

    public void SyncData(string site)
    {
        // Nothing of it is ever durable.
    }

    public void Dispose() => _real?.Dispose();
}
