using System.Globalization;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Recovery;

namespace Kv.Ctl.Offline;

/// <summary>
/// The data folder of a store that does not run, held so that none starts in it meanwhile. Nothing in it is changed.
/// </summary>
internal sealed class StoreFolder : IDisposable
{
    private const string MarkName = "FORMAT";
    private const string MarkText = "KvStore data folder, format ";

    private readonly IDisposable _lock;

    private StoreFolder(string path, uint format, IDisposable folderLock) =>
        (Path, Format, _lock) = (path, format, folderLock);

    public string Path { get; }

    public uint Format { get; }

    /// <summary>Shows the folder; what a reader writes goes no further.</summary>
    public ReadOnlyFileSystem Files { get; } = new();

    public string EngineFolder => System.IO.Path.Combine(Path, "engine");

    public string LogFolder => System.IO.Path.Combine(Path, "log");

    public string SnapshotFolder => System.IO.Path.Combine(Path, "snapshots");

    public static StoreFolder Open(string path)
    {
        string full = System.IO.Path.GetFullPath(path);
        FileFailures.RequireAccess(System.IO.Path.Combine(full, "FORMAT"));
        if (!Directory.Exists(full))
        {
            throw CtlException.Failure($"{path} is not a directory; name the data directory of a store");
        }

        string mark = System.IO.Path.Combine(full, MarkName);
        string text = File.Exists(mark) ? File.ReadAllText(mark).Trim() : "";
        if (!text.StartsWith(MarkText, StringComparison.Ordinal) || !uint.TryParse(
            text.AsSpan(MarkText.Length), NumberStyles.None, CultureInfo.InvariantCulture, out uint format))
        {
            throw CtlException.Failure(text.Length == 0
                ? $"{path} holds no {MarkName}: it is not the data directory of a store; in a playground, name the "
                    + "directory of one store, such as store1"
                : $"{mark} is corrupt: it says '{text}'");
        }

        try
        {
            return new StoreFolder(full, format, new ReadOnlyFileSystem().LockDirectory(full));
        }
        catch (StorageException e)
        {
            throw CtlException.Failure(
                $"{path} cannot be inspected: {e.Error}; stop that store first, or inspect a copy of the directory", e);
        }
    }

    /// <summary>
    /// Opens the raft log for reading. Without one, <paramref name="hadLog"/> makes the difference between damage and a
    /// store that has never served.
    /// </summary>
    public SharedLog OpenLog(bool hadLog) =>
        SharedLog.Open(Files, LogFolder, SharedLogOptions.Default with { ExpectExisting = hadLog });

    /// <summary>Bytes of the files in a folder of it whose names end so; 0 when it is not there.</summary>
    public static ulong BytesOf(string folder, string ending = "") => !Directory.Exists(folder) ? 0
        : (ulong)new DirectoryInfo(folder).EnumerateFiles("*" + ending).Sum(static file => file.Length);

    /// <summary>The failure when a newer version wrote what cannot be passed over.</summary>
    public static CtlException Unreadable(string path, Exception cause) => CtlException.Failure(
        $"{path} cannot be read by this version: {cause.Message}; use the kvctl of the store's version", cause);

    public void Dispose() => _lock.Dispose();
}
