using System.Globalization;
using System.Text.Json;

namespace Kv.Ctl.Text;

/// <summary>Finds a value in valid JSON text, for an error that names its line.</summary>
internal static class JsonPlace
{
    /// <summary>The line, from 1. Each step of the path is a property name or an array index.</summary>
    public static int LineOf(ReadOnlySpan<byte> text, IEnumerable<string> path)
    {
        var reader = new Utf8JsonReader(
            text, new JsonReaderOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip });
        reader.Read();
        foreach (string step in path)
        {
            if (!TryEnter(ref reader, step, StringComparison.Ordinal)
                && !TryEnter(ref reader, step, StringComparison.OrdinalIgnoreCase))
            {
                break;
            }
        }

        return text[..(int)reader.TokenStartIndex].Count((byte)'\n') + 1;
    }

    private static bool TryEnter(ref Utf8JsonReader parent, string step, StringComparison comparison)
    {
        Utf8JsonReader child = parent;
        for (int index = 0; child.Read() && child.CurrentDepth > parent.CurrentDepth; index++)
        {
            string? name = index.ToString(CultureInfo.InvariantCulture);
            if (child.TokenType == JsonTokenType.PropertyName)
            {
                name = child.GetString();
                child.Read();
            }

            if (step.Equals(name, comparison))
            {
                parent = child;
                return true;
            }

            child.Skip();
        }

        return false;
    }
}
