using System.Globalization;
using Kv.Os;

namespace Kv.Ctl.Locking;

/// <summary>The descendants of this process, which adopts orphans so that none can leave the tree.</summary>
internal static class ProcessTree
{
    public static void SignalAll(int signal)
    {
        ILookup<int, int> children = Directory.EnumerateDirectories("/proc")
            .Select(
                static path => int.TryParse(Path.GetFileName(path), CultureInfo.InvariantCulture, out int id) ? id : 0)
            .Where(static id => id > 0)
            .ToLookup(ParentOf);
        var found = new Queue<int>(children[Environment.ProcessId]);
        while (found.TryDequeue(out int id))
        {
            UnixSignal.Send(id, signal);
            foreach (int child in children[id])
            {
                found.Enqueue(child);
            }
        }
    }

    /// <summary>Kills all descendants, and returns when none is left.</summary>
    public static void KillAll()
    {
        for (int id; (id = Posix.TryReap(out _)) >= 0;)
        {
            if (id == 0)
            {
                SignalAll(UnixSignal.Kill);
                Thread.Sleep(5);
            }
        }
    }

    /// <summary>A file of a process; null if the process has gone.</summary>
    public static string? Read(int id, string name)
    {
        try
        {
            return File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{id}/{name}"));
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    // The line is "ID (NAME) STATE PARENT …", and the name may contain anything.
    private static int ParentOf(int id) => Read(id, "stat") is { Length: > 0 } line
        ? int.Parse(line[line.LastIndexOf(')')..].Split(' ')[2], CultureInfo.InvariantCulture)
        : 0;
}
