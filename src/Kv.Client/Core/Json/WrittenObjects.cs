using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Client.Core;

/// <summary>A stored object that has an id.</summary>
/// <param name="Type">Its type.</param>
/// <param name="Id">As the application has read it.</param>
/// <param name="Content">The text of its other fields.</param>
/// <param name="Owner">The nearest such object that contains it.</param>
internal sealed record IdentifiedObject(JsonTypeInfo Type, string Id, string Content, IdentifiedObject? Owner);

/// <summary>The objects that an update writes. One is new if no stored object was found for it.</summary>
internal sealed class WrittenObjects
{
    private readonly HashSet<(JsonTypeInfo Type, string? Id)> _ids = [];
    private readonly HashSet<JsonTypeInfo> _newTypes = [];
    private readonly HashSet<(JsonTypeInfo Type, string Content)> _newContents = [];

    public void Add(JsonElement written, JsonTypeInfo type, bool isNew)
    {
        _ids.Add((type, UnreadFields.IdOf(written)));
        if (isNew)
        {
            _newTypes.Add(type);
            _newContents.Add((type, UnreadFields.TextWithoutId(written)));
        }
    }

    public bool HasNew(JsonTypeInfo type) => _newTypes.Contains(type);

    /// <summary>Whether the object or an owner was removed: neither its id nor its content was written again.</summary>
    public bool Lack(IdentifiedObject? stored)
    {
        for (IdentifiedObject? one = stored; one is not null; one = one.Owner)
        {
            if (!_ids.Contains((one.Type, one.Id)) && !_newContents.Contains((one.Type, one.Content)))
            {
                return true;
            }
        }

        return false;
    }
}
