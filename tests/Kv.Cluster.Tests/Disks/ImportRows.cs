using System.Text;
using Kv.Client;

namespace Kv.Cluster.Tests.Disks;

/// <summary>Rows for kvctl import that no compression makes smaller, each known by its number.</summary>
internal static class ImportRows
{
    private const int ValueBytes = 4 * 1024;
    private const string Letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    public static string KeyOf(int number) => $"{Letters[number % 64]}{number:d7}";

    public static string ValueOf(int number)
    {
        var random = new Random(number);
        return string.Create(ValueBytes, random, static (text, random) =>
        {
            // What begins with 0x would need --notation.
            text[0] = 'v';
            for (int i = 1; i < text.Length; i++)
            {
                text[i] = Letters[random.Next(64)];
            }
        });
    }

    public static void Write(string path, int first, int count)
    {
        using var file = new StreamWriter(path, append: false, new UTF8Encoding(false));
        for (int i = first; i < first + count; i++)
        {
            file.Write($"{{\"key\":\"{KeyOf(i)}\",\"value\":\"{ValueOf(i)}\"}}\n");
        }
    }

    /// <summary>How many of the rows are there, and how many of the first have no gap. Wrong values fail.</summary>
    public static async Task<(int Count, int Unbroken)> CountAsync(KvClient client, int first, int count)
    {
        bool[] found = new bool[count];
        await foreach (KeyValueEntry entry in client.ScanAsync(new ScanOptions(), CancellationToken.None))
        {
            if (entry.KeyText.Length == 8 && int.TryParse(entry.KeyText[1..], out int number)
                && number >= first && number < first + count)
            {
                Assert.True(entry.ValueText == ValueOf(number), $"{entry.KeyText} has another value");
                found[number - first] = true;
            }
        }

        int gap = Array.IndexOf(found, false);
        return (found.Count(static one => one), gap < 0 ? count : gap);
    }
}
