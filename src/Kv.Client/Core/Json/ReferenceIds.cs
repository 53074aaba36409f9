using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Kv.Client.Core;

/// <summary>
/// Rewrites $id and $ref in the fields that an update keeps. The serializer assigns new ids in each write, so the
/// stored ones could collide with them, or refer to another object.
/// </summary>
internal sealed partial class ReferenceIds
{
    // The id of each stored object that has been written so far, and the id that it has now.
    private readonly Dictionary<string, string> _written = [];
    private int _keptCount;

    public void OnContinued(JsonElement stored, JsonElement changed)
    {
        if (stored.ValueKind == JsonValueKind.Object && stored.TryGetProperty("$id", out JsonElement before)
            && changed.TryGetProperty("$id", out JsonElement after))
        {
            _written[before.ToString()] = after.ToString();
        }
    }

    /// <summary>Null = the value refers to an object that has not been written.</summary>
    public byte[]? Renumber(JsonElement kept)
    {
        bool isDangling = false;
        List<string> defined = [];

        // This encoding gives every byte back unchanged.
        string text = IdOrReference().Replace(Encoding.Latin1.GetString(JsonMarshal.GetRawUtf8Value(kept)), match =>
        {
            string id = match.Groups["id"].Value;
            if (match.Groups["definition"].Success)
            {
                _written[id] = $"kept{++_keptCount}";
                defined.Add(id);
            }

            isDangling |= !_written.ContainsKey(id);
            return $"{match.Groups["name"]}\"{_written.GetValueOrDefault(id)}\"";
        });
        if (!isDangling)
        {
            return Encoding.Latin1.GetBytes(text);
        }

        defined.ForEach(id => _written.Remove(id));
        return null;
    }

    [GeneratedRegex("""(?<name>(?<!\\)"\$((?<definition>id)|ref)"\s*:\s*)"(?<id>[^"\\]*)(")""")]
    private static partial Regex IdOrReference();
}
