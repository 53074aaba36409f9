using System.Globalization;
using Kv.Client;
using Kv.Recovery.Text;

namespace Kv.Ctl.Transfer;

/// <summary>
/// One line of a transaction's file: a word for what is done, the key, and what else that needs. Spaces or tabs
/// separate them; the last part goes to the end of the line.
/// </summary>
internal sealed record TransactionLine(string Verb, byte[] Key, byte[] Value, long Number)
{
    private const string Verbs = "absent, value, range, put, delete, add or append";

    /// <summary>Whether it is a condition.</summary>
    public bool IsCondition => Verb is "absent" or "value" or "range";

    /// <summary>Whether it is the condition on the range from <see cref="Key"/> to below <see cref="Value"/>.</summary>
    public bool IsRange => Verb == "range";

    /// <summary>Null for an empty line or a comment. Throws <see cref="FormatException"/>.</summary>
    public static TransactionLine? Parse(string line)
    {
        string[] parts = line.Trim().Split(
            [' ', '\t'], 3, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        if (parts.Length == 0 || parts[0].StartsWith('#'))
        {
            return null;
        }

        int wanted = parts[0] switch
        {
            "absent" or "delete" => 2,
            "value" or "range" or "put" or "add" or "append" => 3,
            _ => throw new FormatException($"'{parts[0]}' is not known: a line begins with {Verbs}"),
        };
        if (parts.Length > 1)
        {
            RejectQuotes(parts[1], line);
        }

        if (parts[0] == "range")
        {
            return ParseRange(parts, line);
        }

        if (parts.Length != wanted)
        {
            throw new FormatException(
                $"'{parts[0]}' needs a key and {(wanted == 3 ? "a value" : "nothing else")}");
        }

        bool adds = parts[0] == "add";
        long number = 0;
        if (adds && !long.TryParse(parts[2], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number))
        {
            throw new FormatException($"'{parts[2]}' is not a 64-bit integer");
        }

        return new TransactionLine(
            parts[0], ByteText.Parse(parts[1]), wanted == 3 && !adds ? ByteText.Parse(parts[2]) : [], number);
    }

    /// <summary>Does it, or looks whether it holds: false = it does not.</summary>
    public async Task<bool> DoAsync(KvTransaction transaction)
    {
        switch (Verb)
        {
            case "absent":
                return await transaction.GetAsync(Key) is null;
            case "value":
                return await transaction.GetAsync(Key) is { } held && held.AsSpan().SequenceEqual(Value);
            case "put":
                transaction.Put(Key, Value);
                break;
            case "delete":
                transaction.Delete(Key);
                break;
            case "add":
                transaction.Add(Key, Number);
                break;
            default:
                transaction.Append(Key, Value);
                break;
        }

        return true;
    }

    /// <summary>A key of the range besides the expected ones; null = there is none.</summary>
    public async Task<byte[]?> FindUnexpectedAsync(KvTransaction transaction, ICollection<byte[]> expected)
    {
        IReadOnlyList<KeyValueEntry> rows =
            await transaction.ScanAsync(new KvRange(Key, Value), limit: expected.Count + 1, keysOnly: true);
        return rows.Select(static row => row.Key.ToArray()).FirstOrDefault(key => !expected.Contains(key));
    }

    private static TransactionLine ParseRange(string[] parts, string line)
    {
        if (parts.Length != 3 || parts[2].AsSpan().ContainsAny(' ', '\t'))
        {
            throw new FormatException("'range' needs a start key and an end key");
        }

        RejectQuotes(parts[2], line);
        return new TransactionLine(parts[0], ByteText.Parse(parts[1]), ByteText.Parse(parts[2]), Number: 0);
    }

    /// <summary>Quotes are part of a key or value, so shell-style quoting would write another key.</summary>
    private static void RejectQuotes(string key, string line)
    {
        bool opens = key[0] is '"' or '\'';
        if (ByteText.HasForm(System.Text.Encoding.UTF8.GetBytes(key)) || (!opens && key.Count('"') % 2 == 0))
        {
            return;
        }

        int start = line.IndexOf(key, StringComparison.Ordinal) + 1;
        int end = opens ? line.IndexOf(key[0], start) : -1;
        string meant = end > start
            ? $" ({ByteText.HexPrefix}{Convert.ToHexStringLower(ByteText.ToBytes(line[start..end]))})"
            : "";
        throw new FormatException(
            $"a key cannot be quoted: write a key with spaces in hexadecimal{meant}, and one that contains these "
                + $"quotes as {ByteText.TextPrefix}{key}");
    }
}
