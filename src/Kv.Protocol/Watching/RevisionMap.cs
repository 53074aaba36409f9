using System.Collections.Immutable;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Watching;

/// <summary>A revision for every key. Immutable; neighbouring keys with the same revision share one step.</summary>
public sealed class RevisionMap
{
    public static readonly RevisionMap Zero = new([new RevisionStep()]);

    private static readonly Comparer<RevisionStep> ByKey =
        Comparer<RevisionStep>.Create(static (a, b) => a.StartKey.Span.SequenceCompareTo(b.StartKey.Span));

    private readonly ImmutableList<RevisionStep> _steps;

    private RevisionMap(ImmutableList<RevisionStep> steps) => _steps = steps;

    public bool IsZero => _steps is [{ Revision: 0 }];

    public ulong this[ByteString key] => _steps[PlaceOf(key)].Revision;

    /// <summary>Whether there are steps, and their keys rise and stay below the end.</summary>
    public static bool AreValid(IReadOnlyList<RevisionStep> steps, ByteString end) =>
        steps.Count > 0 && !new KeyInterval(steps[^1].StartKey, end).IsEmpty
        && Enumerable.Range(1, steps.Count - 1).All(i => ByKey.Compare(steps[i - 1], steps[i]) < 0);

    public RevisionMap With(KeyInterval keys, ulong revision)
    {
        int first = PlaceOf(keys.Start);
        first += _steps[first].StartKey == keys.Start ? 0 : 1;
        int last = keys.End.IsEmpty ? _steps.Count - 1 : PlaceOf(keys.End);
        ImmutableList<RevisionStep> steps = _steps.RemoveRange(first, last + 1 - first);
        if (!keys.End.IsEmpty && _steps[last].Revision != revision)
        {
            steps = steps.Insert(first, new RevisionStep { StartKey = keys.End, Revision = _steps[last].Revision });
        }

        return new RevisionMap(first > 0 && steps[first - 1].Revision == revision
            ? steps
            : steps.Insert(first, new RevisionStep { StartKey = keys.Start, Revision = revision }));
    }

    /// <summary>Takes over steps that <see cref="AreValid"/>.</summary>
    public RevisionMap With(IReadOnlyList<RevisionStep> steps, ByteString end)
    {
        RevisionMap map = this;
        for (int i = 0; i < steps.Count; i++)
        {
            map = map.With(
                new KeyInterval(steps[i].StartKey, i + 1 < steps.Count ? steps[i + 1].StartKey : end),
                steps[i].Revision);
        }

        return map;
    }

    /// <summary>Replaces each revision among the keys.</summary>
    public RevisionMap With(KeyInterval keys, Func<ulong, ulong> replace) => Within(keys).Aggregate(
        this,
        (map, span) => replace(span.Revision) is var next && next != span.Revision ? map.With(span.Keys, next) : map);

    /// <summary>The keys, in order, cut where their revision changes.</summary>
    public IEnumerable<(KeyInterval Keys, ulong Revision)> Within(KeyInterval keys)
    {
        for (int i = PlaceOf(keys.Start); !keys.IsEmpty && i < _steps.Count && keys.IsBelowEnd(_steps[i].StartKey); i++)
        {
            ByteString end = i + 1 < _steps.Count ? _steps[i + 1].StartKey : ByteString.Empty;
            yield return (keys.And(new KeyInterval(_steps[i].StartKey, end)), _steps[i].Revision);
        }
    }

    public IEnumerable<RevisionStep> ToSteps(KeyInterval keys) =>
        Within(keys).Select(static span => new RevisionStep { StartKey = span.Keys.Start, Revision = span.Revision });

    private int PlaceOf(ByteString key) =>
        _steps.BinarySearch(new RevisionStep { StartKey = key }, ByKey) is var place && place >= 0 ? place : ~place - 1;
}
