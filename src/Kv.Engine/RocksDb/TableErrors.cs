using System.Globalization;
using Kv.Os;

namespace Kv.Engine.RocksDb;

/// <summary>Reads RocksDB's error texts, the only thing that its C API tells of an error.</summary>
internal static class TableErrors
{
    private const string Extension = ".sst";

    /// <summary>
    /// Whether the text says that what lies on the disk is not what was written there, or cannot be read. Running out
    /// of file handles or memory is no damage.
    /// </summary>
    internal static bool IsDamage(string text)
    {
        if (!text.StartsWith("IO error", StringComparison.Ordinal))
        {
            return text.StartsWith("Corruption", StringComparison.Ordinal);
        }

        bool Has(string part) => text.Contains(part, StringComparison.Ordinal);

        // The second text of each pair is that of RocksDB's port to Windows.
        bool isRead = Has("While pread") || Has("ReadFile failed");
        bool isOpen = Has("for random read") || Has("NewRandomAccessFile failed to Create/Open");
        bool isSizeOfBlob = (Has("stat a file") || Has("Can not get size for")) && IsOfBlob(text);
        bool isUnreadable = ThisSystem.Files.MediaErrorTexts.Any(Has);
        return (isRead && isUnreadable) || ((isOpen || isSizeOfBlob) && (isUnreadable || Has("No such file")));
    }

    /// <summary>Whether a text about damage is one of those of RocksDB's reader of blob files.</summary>
    internal static bool IsOfBlob(string text) => text.Contains("blob", StringComparison.OrdinalIgnoreCase)
        || text.Contains("Column family ID mismatch", StringComparison.Ordinal);

    /// <summary>The name of the table file in the folder that the text speaks of; null when there is none.</summary>
    internal static string? FileOf(string text, string folder)
    {
        string before = folder + "/";
        int start = text.IndexOf(before, StringComparison.Ordinal);
        if (start < 0)
        {
            return ByNumber(text) ?? NamelessDamage.Find(text, folder);
        }

        start += before.Length;
        int end = start;
        while (end < text.Length && char.IsAsciiDigit(text[end]))
        {
            end++;
        }

        return end > start && text.AsSpan(end).StartsWith(Extension, StringComparison.Ordinal)
            ? text[start..(end + Extension.Length)]
            : null;
    }

    /// <summary>Of a table that belongs to another database it gives the number alone.</summary>
    private static string? ByNumber(string text)
    {
        const string Before = "unique ID on table file ";
        int start = text.IndexOf(Before, StringComparison.Ordinal);
        if (start < 0)
        {
            return null;
        }

        ReadOnlySpan<char> digits = text.AsSpan(start + Before.Length);
        int end = digits.IndexOfAnyExceptInRange('0', '9');
        return ulong.TryParse(end < 0 ? digits : digits[..end], CultureInfo.InvariantCulture, out ulong number)
            ? number.ToString("D6", CultureInfo.InvariantCulture) + Extension
            : null;
    }
}
