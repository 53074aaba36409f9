using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Kv.Base;

namespace Kv.Client.Core;

/// <summary>Why a stored object is not in its place any more.</summary>
internal enum JsonAbsence
{
    /// <summary>It was set to null, or another object is known to have taken its place.</summary>
    Removed,

    /// <summary>Its collection lacks it. If there is a new object of its type, that may be the same one.</summary>
    Missing,

    /// <summary>It has no id, and a different object is in its place.</summary>
    Changed,
}

/// <summary>
/// Decides which stored object each object of an update's result continues. A pass over the result notes the objects
/// that have left their place and the new ones. Those that match have moved, and the next pass continues them.
/// </summary>
internal sealed class JsonOrigins(ReadOnlyMemory<byte> storedBytes, ReadOnlyMemory<byte> changedBytes)
{
    // By the offset of the changed object.
    private readonly Dictionary<int, JsonElement> _moved = [];

    // Of one pass. Only objects with unread fields count as absent.
    private readonly List<(JsonElement Stored, JsonTypeInfo Declared, JsonAbsence Why)> _absent = [];
    private readonly List<(JsonElement Changed, JsonTypeInfo Declared, bool IsNew)> _unmatched = [];
    private readonly HashSet<int> _continuedElsewhere = [];

    /// <summary>The stored object that a nested one continues; undefined = none.</summary>
    /// <param name="inPlace">The stored object in the same place; undefined = none.</param>
    /// <param name="changed">An object of the result.</param>
    /// <param name="declared">The type of the place.</param>
    public JsonElement Find(JsonElement inPlace, JsonElement changed, JsonTypeInfo declared)
    {
        bool exists = inPlace.ValueKind != JsonValueKind.Undefined;
        JsonElement read = exists ? JsonIdentity.AsRead(inPlace, declared) : default;
        string? id = exists ? JsonIdentity.SeenIdOf(inPlace, read, declared) : null;
        if (exists && (id is null ? JsonIdentity.AreEqual(read, changed) : id == JsonIdentity.IdOf(changed)))
        {
            return inPlace;
        }

        if (_moved.TryGetValue(OffsetOf(changed, changedBytes), out JsonElement origin))
        {
            _continuedElsewhere.Add(OffsetOf(origin, storedBytes));
            OnAbsent(inPlace, declared, JsonAbsence.Removed);
            return origin;
        }

        // Without unread fields of its own, it does not matter whether it is the same: its parts are judged next.
        bool isContainer = exists && id is null && UnreadFields.FindOwn(inPlace, declared) is null;
        _unmatched.Add((changed, declared, IsNew: !isContainer));
        if (isContainer)
        {
            return inPlace;
        }

        OnAbsent(inPlace, declared, id is null ? JsonAbsence.Changed : JsonAbsence.Removed);
        return default;
    }

    /// <summary>Notes a stored value of any kind that nothing in its place continues.</summary>
    public void OnAbsent(JsonElement stored, JsonTypeInfo? declared, JsonAbsence why)
    {
        if (UnreadFields.Find(stored, declared) is null)
        {
            return;
        }

        bool hasId = JsonContract.IsObject(stored, JsonContract.Of(stored, declared)!)
            && JsonIdentity.IdOf(stored) is not null;
        if (hasId || UnreadFields.FindOwn(stored, declared) is not null)
        {
            _absent.Add((stored, declared!, why));
            return;
        }

        foreach ((JsonElement part, JsonTypeInfo? type) in UnreadFields.PartsOf(stored, declared))
        {
            OnAbsent(part, type, why);
        }
    }

    /// <summary>Ends a pass. True = it has found objects that have moved, so another pass is needed.</summary>
    /// <exception cref="JsonException">It is ambiguous what has become of an object with unread fields.</exception>
    public bool EndPass()
    {
        _absent.RemoveAll(one => _continuedElsewhere.Contains(OffsetOf(one.Stored, storedBytes)));
        bool hasMoves = MatchMoves();
        if (!hasMoves)
        {
            RequireNoneAmbiguous();
        }

        _absent.Clear();
        _unmatched.Clear();
        _continuedElsewhere.Clear();
        return hasMoves;
    }

    private static int OffsetOf(JsonElement value, ReadOnlyMemory<byte> document)
    {
        Invariant.Require(document.Span.Overlaps(JsonMarshal.GetRawUtf8Value(value), out int offset));
        return offset;
    }

    private bool MatchMoves()
    {
        int count = _moved.Count;
        ILookup<JsonTypeInfo, JsonElement> unmatched =
            _unmatched.ToLookup(static one => one.Declared, static one => one.Changed);
        foreach (IGrouping<JsonTypeInfo, JsonElement> absent in
            _absent.GroupBy(static one => one.Declared, static one => one.Stored))
        {
            JsonElement[] stored = [.. absent];
            JsonElement[] changed = [.. unmatched[absent.Key]];
            int[] origins = JsonIdentity.FindOrigins(stored, changed, absent.Key);
            foreach ((JsonElement item, int origin) in changed.Zip(origins))
            {
                if (origin != JsonIdentity.None)
                {
                    _moved.Add(OffsetOf(item, changedBytes), stored[origin]);
                }
            }
        }

        return _moved.Count > count;
    }

    private void RequireNoneAmbiguous()
    {
        HashSet<(JsonTypeInfo, string?)> added = [];
        foreach ((JsonElement changed, JsonTypeInfo declared, _) in _unmatched.Where(static one => one.IsNew))
        {
            added.Add((declared, null));
            added.Add((declared, JsonIdentity.IdOf(changed)));
        }

        foreach ((JsonElement stored, JsonTypeInfo declared, JsonAbsence why) in _absent)
        {
            string? cause = why switch
            {
                JsonAbsence.Changed => "an object without an id was changed, so it may be another one now",
                JsonAbsence.Missing when added.Contains((declared, SeenIdOf(stored, declared))) =>
                    "an item without a unique id is missing and a new one is present, which may be the same",
                _ => null,
            };
            if (cause is not null)
            {
                throw UnreadFields.Find(stored, declared)!.Value.Rejection(cause);
            }
        }

        static string? SeenIdOf(JsonElement stored, JsonTypeInfo declared) =>
            JsonIdentity.SeenIdOf(stored, JsonIdentity.AsRead(stored, declared), declared);
    }
}
