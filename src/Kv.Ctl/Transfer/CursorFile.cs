using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Os;

namespace Kv.Ctl.Transfer;

/// <summary>A watch cursor as one line of a file, which is replaced atomically.</summary>
internal sealed class CursorFile(string path)
{
    /// <summary>Null = the file is missing or empty.</summary>
    public KvCursor? Read()
    {
        if (!Path.Exists(path))
        {
            return null;
        }

        try
        {
            using FileStream file = File.OpenRead(path);
            string text = string.Concat(StrictText.Lines(StrictText.Read(file, 4 * KvCursor.CharsMax))).Trim();
            return !file.CanSeek || Path.GetFullPath(path).StartsWith("/dev/", StringComparison.Ordinal)
                ? throw new FormatException("it is no regular file")
                : text.Length == 0 ? null : KvCursor.Parse(text);
        }
        catch (Exception e) when (e is FormatException or InvalidDataException)
        {
            throw CtlException.Failure($"{path}: {e.Message}; name a new file to begin with all rows");
        }
    }

    public void Write(KvCursor cursor)
    {
        string target = (File.Exists(path) ? File.ResolveLinkTarget(Path.GetFullPath(path), true)?.FullName : null)
            ?? path;

        // A cursor has the bounds of regions.
        using (FileStream next = ThisSystem.Files.OpenClosed(
            target + ".next", new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write }))
        {
            next.Write(Encoding.ASCII.GetBytes(cursor + "\n"));
        }

        ThisSystem.Files.Replace(target + ".next", target);
    }
}
