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

    // Of one pass. Only objects with unread fields, at any depth, count as absent.
    private readonly List<Absent> _absent = [];
    private readonly List<(JsonElement Changed, JsonTypeInfo Declared, int Parent)> _unmatched = [];
    private readonly HashSet<int> _continuedElsewhere = [];
    private readonly Stack<int> _parents = new([-1]);

    /// <summary>The calls until <see cref="Leave"/> are about the parts of this object of the result.</summary>
    public void Enter(JsonElement changed) => _parents.Push(OffsetOf(changed, changedBytes));

    public void Leave() => _parents.Pop();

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
        _unmatched.Add((changed, declared, _parents.Peek()));
        if (exists && id is null && UnreadFields.FindOwn(inPlace, declared) is null)
        {
            return inPlace;
        }

        OnAbsent(inPlace, declared, id is null ? JsonAbsence.Changed : JsonAbsence.Removed);
        return default;
    }

    /// <summary>Notes a stored value of any kind that nothing in its place continues.</summary>
    public void OnAbsent(JsonElement stored, JsonTypeInfo? declared, JsonAbsence why) => _absent.AddRange(
        ObjectsIn(stored, declared).Select(one => new Absent(one.Stored, one.Declared, why, _parents.Peek())));

    /// <summary>Ends a pass. True = it has found objects that have moved, so another pass is needed.</summary>
    /// <exception cref="JsonException">It is ambiguous what has become of an object with unread fields.</exception>
    public bool EndPass()
    {
        // An object moves with its parts, so the parts are looked at only if no whole object has moved.
        List<Absent> left = [];
        bool hasMoves = false;
        for (Absent[] level = StillAbsent(_absent); level.Length > 0 && !hasMoves;
            level = StillAbsent(level.SelectMany(PartsOf)))
        {
            Absent[] candidates = [.. level.Where(static one => one.HasId || !one.IsBelowId)];
            hasMoves = MatchMoves(candidates);
            left.AddRange(candidates);
        }

        if (!hasMoves)
        {
            RequireNoneAmbiguous(left.Where(static one => !one.IsBelowId));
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

    /// <summary>The value itself or, of a collection, its outermost objects; only those with unread fields.</summary>
    private static IEnumerable<(JsonElement Stored, JsonTypeInfo Declared)> ObjectsIn(
        JsonElement stored, JsonTypeInfo? declared) =>
        UnreadFields.Find(stored, declared) is null ? []
        : JsonContract.IsObject(stored, JsonContract.Of(stored, declared)!) ? [(stored, declared!)]
        : UnreadFields.PartsOf(stored, declared).SelectMany(static part => ObjectsIn(part.Value, part.Declared));

    private static IEnumerable<Absent> PartsOf(Absent whole) => UnreadFields.PartsOf(whole.Stored, whole.Declared)
        .SelectMany(static part => ObjectsIn(part.Value, part.Declared))
        .Select(part => new Absent(part.Stored, part.Declared, whole.Why, Parent: null)
        {
            IsBelowId = whole.IsBelowId || whole.HasId,
        });

    /// <summary>Whether an object with the same id, or an equal one, can only be this one.</summary>
    private static bool IsSurelyMoved(Absent one, JsonElement changed, int parent) => one switch
    {
        // An id may count only within its object, as the lines of an order do.
        { IsBelowId: true } => JsonIdentity.AreEqual(JsonIdentity.AsRead(one.Stored, one.Declared), changed),
        { HasId: true } => true,
        { Parent: null } => false,
        _ => one.Why == JsonAbsence.Missing || one.Parent == parent,
    };

    private Absent[] StillAbsent(IEnumerable<Absent> all) =>
        [.. all.Where(one => !_continuedElsewhere.Contains(OffsetOf(one.Stored, storedBytes)))];

    private bool MatchMoves(Absent[] candidates)
    {
        int count = _moved.Count;
        ILookup<JsonTypeInfo, (JsonElement Changed, int Parent)> unmatched =
            _unmatched.ToLookup(static one => one.Declared, static one => (one.Changed, one.Parent));
        foreach (IGrouping<JsonTypeInfo, Absent> ofType in candidates.GroupBy(static one => one.Declared))
        {
            Absent[] absent = [.. ofType];
            int[] origins = JsonIdentity.FindOrigins(
                [.. absent.Select(static one => one.Stored)],
                [.. unmatched[ofType.Key].Select(static one => one.Changed)], ofType.Key);
            foreach (((JsonElement item, int parent), int origin) in unmatched[ofType.Key].Zip(origins)
                .Where(static pair => pair.Second != JsonIdentity.None))
            {
                if (!IsSurelyMoved(absent[origin], item, parent))
                {
                    throw absent[origin].Rejection("its object is gone, and a similar one elsewhere may be the same");
                }

                _moved.Add(OffsetOf(item, changedBytes), absent[origin].Stored);
            }
        }

        return _moved.Count > count;
    }

    private void RequireNoneAmbiguous(IEnumerable<Absent> left)
    {
        HashSet<(JsonTypeInfo, string?)> added = [];
        foreach ((JsonElement changed, JsonTypeInfo declared, _) in _unmatched)
        {
            added.Add((declared, null));
            added.Add((declared, JsonIdentity.IdOf(changed)));
        }

        foreach (Absent one in left.Where(
            static one => one.HasId || UnreadFields.FindOwn(one.Stored, one.Declared) is not null))
        {
            string? cause = one.Why switch
            {
                JsonAbsence.Changed => "an object without an id was changed, so it may be another one now",
                JsonAbsence.Missing when added.Contains((one.Declared, SeenIdOf(one.Stored, one.Declared))) =>
                    "an item without a unique id is missing and a new one is present, which may be the same",
                _ => null,
            };
            if (cause is not null)
            {
                throw one.Rejection(cause);
            }
        }

        static string? SeenIdOf(JsonElement stored, JsonTypeInfo declared) =>
            JsonIdentity.SeenIdOf(stored, JsonIdentity.AsRead(stored, declared), declared);
    }

    /// <summary>
    /// A stored object that has left its place. Its parent is the offset of the object of the result that had it;
    /// null = it is a part of another absent object.
    /// </summary>
    private readonly record struct Absent(JsonElement Stored, JsonTypeInfo Declared, JsonAbsence Why, int? Parent)
    {
        /// <summary>Whether it is a part of an absent object that has an id.</summary>
        public bool IsBelowId { get; init; }

        public bool HasId => JsonIdentity.IdOf(Stored) is not null;

        public JsonException Rejection(string why) => UnreadFields.Find(Stored, Declared)!.Value.Rejection(why);
    }
}
