using System.Buffers;
using Kv.Ctl.Transfer;
using Kv.Engine.Files;
using Kv.Os;
using Kv.Recovery.Backup;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Commands;

/// <summary>
/// The files of --save-lost, one for each kind of write. The first has the rows to import. The others exist only if
/// they have rows.
/// </summary>
internal sealed class LostWriteFiles(string path) : IDisposable
{
    private readonly Dictionary<LostKind, FileStream> _files = new() { [LostKind.Lost] = Create(path) };

    /// <exception cref="CtlException">One of the files exists.</exception>
    public static void RequireNew(string path)
    {
        if (Enum.GetValues<LostKind>().Select(kind => NameOf(path, kind)).FirstOrDefault(Path.Exists) is { } taken)
        {
            throw CtlException.Failure($"{taken} exists already; name a new file for the lost writes");
        }
    }

    public void Add(LostWrite write)
    {
        if (!_files.TryGetValue(write.Kind, out FileStream? file))
        {
            _files[write.Kind] = file = Create(NameOf(path, write.Kind));
        }

        var line = new ArrayBufferWriter<byte>();
        RowJson.Write(line, write.Row);
        file.Write(line.WrittenSpan);
    }

    public void Sync()
    {
        foreach (FileStream file in _files.Values)
        {
            file.Flush(flushToDisk: true);
        }

        new BackupFileSystem().SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!, SyncSites.BackupSync);
    }

    /// <summary>Says what to do with each file.</summary>
    public string Describe()
    {
        string[] others =
            [.. _files.Where(static one => one.Key != LostKind.Lost).Select(static one => one.Value.Name)];
        return $"'kvctl import {_files[LostKind.Lost].Name}' at the primary brings back the writes without a conflict"
            + (others.Length == 0 ? "" : $"; review the others in {string.Join(" and ", others)}");
    }

    public void Dispose()
    {
        foreach (FileStream file in _files.Values)
        {
            file.Dispose();
        }
    }

    private static string NameOf(string path, LostKind kind) => kind switch
    {
        LostKind.Conflict => $"{path}.conflicts",
        LostKind.Unjudged => $"{path}.unjudged",
        _ => path,
    };

    private static FileStream Create(string path) => ThisSystem.Files.OpenPrivate(path, FileMode.CreateNew);
}
