using System.Buffers;
using Kv.Ctl.Data;
using Kv.Ctl.Standby;
using Kv.Ctl.Transfer;

namespace Kv.Ctl.Commands;

/// <summary>
/// The files of --save-lost. The first has the rows to import. An import cannot delete, and must not replace the
/// primary's newer values, so those keys go into two further files, which exist only if they have rows.
/// </summary>
internal sealed class LostWriteFiles(string path) : IDisposable
{
    private const string ConflictsSuffix = ".conflicts";
    private const string DeletedSuffix = ".deleted";

    private readonly FileStream _rows = ExportFile.Create(path, overwrite: false);
    private FileStream? _conflicts;
    private FileStream? _deleted;

    /// <exception cref="CtlException">One of the files exists.</exception>
    public static void RequireNew(string path)
    {
        string[] names = [path, path + ConflictsSuffix, path + DeletedSuffix];
        if (names.FirstOrDefault(Path.Exists) is { } taken)
        {
            throw CtlException.Failure($"{taken} exists already; name a new file for the lost writes");
        }
    }

    public void Add(LostWrite write)
    {
        var line = new ArrayBufferWriter<byte>();
        var row = new KeyValueRow(write.Row.Key, write.Row.Value ?? default) { Expires = write.Row.Expires };
        RowJson.Write(line, row with { IsAbsent = write.Row.Value is null });
        FileOf(write).Write(line.WrittenSpan);
    }

    public void Sync()
    {
        _rows.Flush(flushToDisk: true);
        _conflicts?.Flush(flushToDisk: true);
        _deleted?.Flush(flushToDisk: true);
    }

    /// <summary>Says what to do with each file.</summary>
    public string Describe()
    {
        string text = $"'kvctl import {_rows.Name}' writes the lost values to the primary";
        if (_conflicts is not null)
        {
            text += $"; {_conflicts.Name} has those that may replace a newer value or TTL";
        }

        return _deleted is null ? text : $"{text}; {_deleted.Name} lists the deleted keys";
    }

    public void Dispose()
    {
        _rows.Dispose();
        _conflicts?.Dispose();
        _deleted?.Dispose();
    }

    private FileStream FileOf(LostWrite write)
    {
        if (write.IsOverwritten || write.IsDoubtful)
        {
            return _conflicts ??= ExportFile.Create(path + ConflictsSuffix, overwrite: false);
        }

        if (write.Row.Value is null)
        {
            return _deleted ??= ExportFile.Create(path + DeletedSuffix, overwrite: false);
        }

        return _rows;
    }
}
