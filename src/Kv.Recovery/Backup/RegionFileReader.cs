using System.Buffers.Binary;
using Kv.Base;
using Kv.Client;
using Kv.Engine.Files;

namespace Kv.Recovery.Backup;

/// <summary>Reads the file of a region and checks all of it on the way. Memory: one block.</summary>
internal static class RegionFileReader
{
    /// <summary>The rows, block by block in the order of keys.</summary>
    /// <exception cref="DamagedBackupException">On the way: the file is not the one that the manifest describes.
    /// </exception>
    public static IEnumerable<IReadOnlyList<KvViewRow>> ReadBlocks(
        IFileSystem files, string folder, Guid backup, BackupRegion region)
    {
        string name = BackupFormat.FileName(region.Number);
        using IFile file = Open(files, Path.Combine(folder, name), name);
        uint checksum = CheckBeginning(file, name, backup, region);
        var tally = new RowTally(region);
        long offset = BackupFormat.FileHeaderBytes;
        while (offset < region.FileBytes)
        {
            byte[] body = ReadBody(file, name, offset, region.FileBytes, ref checksum);
            offset += BackupFormat.BlockHeaderBytes + body.Length;
            yield return ReadRows(body, tally, name);
        }

        if (checksum != region.Checksum || tally.RowCount != region.RowCount || tally.Bytes != region.Bytes)
        {
            throw new DamagedBackupException(
                name, $"the file is intact, but not the one that {BackupFormat.ManifestName} describes: it has "
                    + $"{tally.RowCount} rows instead of {region.RowCount}");
        }
    }

    /// <exception cref="DamagedBackupException">The file is missing, or has another length or header.</exception>
    public static void RequireFile(IFileSystem files, string folder, Guid backup, BackupRegion region)
    {
        string path = Path.Combine(folder, BackupFormat.FileName(region.Number));
        using IFile file = Open(files, path, path);
        CheckBeginning(file, path, backup, region);
    }

    public static IFile Open(IFileSystem files, string path, string name)
    {
        try
        {
            return files.FileExists(path)
                ? files.Open(path, create: false)
                : throw new DamagedBackupException(name, "the file is missing");
        }
        catch (StorageException e) when (e.Error.Split(' ')[0] is not ("EACCES" or "EPERM" or "EMFILE" or "ENFILE"))
        {
            throw new DamagedBackupException(name, $"the file cannot be opened: {e.Error}");
        }
    }

    private static uint CheckBeginning(IFile file, string name, Guid backup, BackupRegion region)
    {
        long length = file.Length;
        if (length != region.FileBytes)
        {
            throw new DamagedBackupException(
                name, length < region.FileBytes
                    ? $"the file is truncated: {length} of {region.FileBytes} bytes are left"
                    : $"the file has {length} bytes instead of {region.FileBytes}");
        }

        byte[] header = new byte[BackupFormat.FileHeaderBytes];
        ReadAll(file, name, 0, header);
        return header.AsSpan().SequenceEqual(RegionFileWriter.Header(backup, region.Number))
            ? Crc32C.Compute(header)
            : throw new DamagedBackupException(
                name, header.AsSpan().StartsWith(BackupFormat.Magic)
                    ? "the file belongs to another backup or another region"
                    : "the file is not a backup file");
    }

    private static byte[] ReadBody(IFile file, string name, long offset, long end, ref uint checksum)
    {
        Span<byte> header = stackalloc byte[BackupFormat.BlockHeaderBytes];
        ReadAll(file, name, offset, header);
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(header);
        if (length is 0 or > BackupFormat.BlockBytesMax || offset + header.Length + length > end)
        {
            throw Changed(name, offset);
        }

        byte[] body = new byte[length];
        ReadAll(file, name, offset + header.Length, body);
        checksum = RegionFileWriter.ChecksumOf(checksum, header[..sizeof(uint)], body);
        return checksum == BinaryPrimitives.ReadUInt32LittleEndian(header[sizeof(uint)..])
            ? body
            : throw Changed(name, offset);
    }

    private static List<KvViewRow> ReadRows(byte[] body, RowTally tally, string name)
    {
        var rows = new List<KvViewRow>();
        try
        {
            for (int offset = 0; offset < body.Length;)
            {
                var row = RowCodec.Read(body, ref offset);
                tally.Add(row);
                rows.Add(row);
            }

            return rows;
        }
        catch (MalformedDataException e)
        {
            throw new DamagedBackupException(name, e.Message);
        }
    }

    public static void ReadAll(IFile file, string name, long offset, Span<byte> destination)
    {
        try
        {
            if (file.ReadAt(offset, destination) != destination.Length)
            {
                throw new DamagedBackupException(name, $"the file ends within the block at byte {offset}");
            }
        }
        catch (StorageException e)
        {
            throw new DamagedBackupException(name, $"the file cannot be read at byte {offset}: {e.Error}");
        }
    }

    private static DamagedBackupException Changed(string name, long offset) =>
        new(name, $"the block at byte {offset} does not match its checksum");
}
