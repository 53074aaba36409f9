using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Watching;

/// <summary>The user keys from <paramref name="Start"/> to below <paramref name="End"/>; an empty end is open.
/// </summary>
public readonly record struct KeyInterval(ByteString Start, ByteString End)
{
    public static KeyInterval All => new(ByteString.Empty, ByteString.Empty);

    public bool IsEmpty => !IsBelowEnd(Start);

    public static KeyInterval Of(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        new(ByteString.CopyFrom(start), ByteString.CopyFrom(end));

    public static KeyInterval Of(RegionDescriptor region) =>
        Of(KeySpace.StartToUser(region.Start), KeySpace.EndToUser(region.End));

    public bool IsBelowEnd(ByteString key) => End.IsEmpty || key.Span.SequenceCompareTo(End.Span) < 0;

    public bool Contains(ByteString key) => key.Span.SequenceCompareTo(Start.Span) >= 0 && IsBelowEnd(key);

    /// <summary>The keys that both have; possibly empty.</summary>
    public KeyInterval And(KeyInterval other) => new(
        Start.Span.SequenceCompareTo(other.Start.Span) >= 0 ? Start : other.Start,
        !other.End.IsEmpty && IsBelowEnd(other.End) ? other.End : End);

    /// <summary>What a change means for a poll of these keys; null = nothing.</summary>
    public Change? Clip(Change change, ChangesRequest poll) =>
        change.Kind == ChangeKind.Touched && !poll.Touches ? null : Clip(change, poll.KeysOnly);

    /// <summary>What a change means for these keys; null = nothing.</summary>
    public Change? Clip(Change change, bool keysOnly)
    {
        if (change.Kind != ChangeKind.RangeDeleted)
        {
            return !Contains(change.Key) ? null
                : keysOnly && !change.Value.IsEmpty ? new Change(change) { Value = ByteString.Empty }
                : change;
        }

        KeyInterval part = And(new KeyInterval(change.Key, change.EndKey));
        return part.IsEmpty ? null : new Change(change) { Key = part.Start, EndKey = part.End };
    }
}
