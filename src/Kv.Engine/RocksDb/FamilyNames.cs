// Owns the names of column families on disk. A family that lost a table is made anew under the next generation of its
// name (TableDrop): data, data.1, data.2. While two are there the older one counts: the newer was being made.
using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal static unsafe class FamilyNames
{
    // Index = ColumnFamily. The last is RocksDB's mandatory one.
    private static readonly string[] First = ["data", "aux", "meta", "default"];

    internal static int Count => First.Length;

    /// <summary>
    /// The names to open: one for each family, in their order, then those that were being made and have to go.
    /// </summary>
    internal static List<string> Plan(IReadOnlyCollection<string> existing, string folder)
    {
        var names = new List<string>(First);
        var found = new bool[First.Length];
        foreach (string name in existing.OrderBy(GenerationOf))
        {
            int family = Array.IndexOf(First, BaseOf(name));
            if (family < 0 || GenerationOf(name) < 0)
            {
                throw new EngineException(
                    $"engine directory {folder} holds '{name}', which this release does not know: a newer one wrote "
                        + "it");
            }

            if (found[family])
            {
                names.Add(name);
            }
            else
            {
                names[family] = name;
                found[family] = true;
            }
        }

        return names;
    }

    /// <summary>What lies in the folder; nothing when there is no database yet.</summary>
    internal static string[] Read(nint options, string folder)
    {
        if (!File.Exists(Path.Combine(folder, "CURRENT")))
        {
            return [];
        }

        nuint count;
        byte* error = null;
        byte** list = Native.ListFamilies(options, folder, &count, &error);
        RocksDbError.Check(error, "open", folder);
        var names = new string[(int)count];
        for (int i = 0; i < names.Length; i++)
        {
            names[i] = Marshal.PtrToStringUTF8((nint)list[i]) ?? "";
        }

        Native.ListFamiliesDestroy(list, count);
        return names;
    }

    internal static string Next(string name) =>
        string.Create(CultureInfo.InvariantCulture, $"{BaseOf(name)}.{GenerationOf(name) + 1}");

    private static string BaseOf(string name) => name.Split('.')[0];

    /// <summary>0 for a first name, -1 for one that is none of ours.</summary>
    private static int GenerationOf(string name)
    {
        string first = BaseOf(name);
        if (name.Length == first.Length)
        {
            return 0;
        }

        ReadOnlySpan<char> number = name.AsSpan(first.Length + 1);
        return int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int n) && n > 0 ? n : -1;
    }
}
