using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>The objects that an update writes, and for which it has found no stored one.</summary>
internal sealed class NewObjects
{
    private readonly HashSet<JsonTypeInfo> _types = [];
    private readonly HashSet<(JsonTypeInfo Type, string? Id)> _ids = [];
    private readonly HashSet<(JsonTypeInfo Type, string Text)> _contents = [];

    public void Add(JsonElement written, JsonTypeInfo type)
    {
        _types.Add(type);
        _ids.Add((type, UnreadFields.IdOf(written)));
        _contents.Add((type, UnreadFields.TextWithoutId(written)));
    }

    /// <summary>Two objects are known to be different ones only if their ids and their other fields differ.</summary>
    public bool MayInclude(JsonElement stored, JsonTypeInfo type)
    {
        if (UnreadFields.IdOf(stored) is not { } id)
        {
            return _types.Contains(type);
        }

        return _ids.Contains((type, id)) || _contents.Contains((type, UnreadFields.TextWithoutId(stored)));
    }
}
