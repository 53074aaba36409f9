// Owns the file that says whose a data folder is, apart from the engine: with files of another store's engine in the
// place of its own, a store would take itself for the other one.
using System.Text;
using Kv.Base;
using Kv.Engine.Files;

namespace Kv.Server.Folder;

internal static class FolderOwner
{
    public const string FileName = "STORE";
    private const int BytesMax = 256;

    /// <summary>
    /// Writes the file where there is none that can be read. Throws <see cref="StartException"/> when it names another
    /// store.
    /// </summary>
    public static void Check(IFileSystem files, string path, ClusterId cluster, StoreId store)
    {
        string owner = $"store {store} of cluster {cluster}";
        string name = Path.Combine(path, FileName);
        string written = files.FileExists(name) ? Read(files, name) : "";
        if (written == owner)
        {
            return;
        }

        if (written.StartsWith("store ", StringComparison.Ordinal))
        {
            throw new StartException(
                ExitCode.DataFolder,
                $"{path} is {written}'s by its file {FileName}, and files in {DataFolder.EngineName}/ are {owner}'s: "
                    + "put the whole directory back as it was or, where other stores hold its regions, start with "
                    + "--join and an empty directory as a new store");
        }

        FolderMark.WriteText(files, path, FileName, owner + "\n");
    }

    private static string Read(IFileSystem files, string name)
    {
        using IFile file = files.Open(name, create: false);
        byte[] bytes = new byte[Math.Min(file.Length, BytesMax)];
        return Encoding.UTF8.GetString(bytes, 0, file.ReadAt(0, bytes)).Trim();
    }
}
