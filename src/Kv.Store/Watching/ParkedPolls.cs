// Owns the polls of one region that wait for a change. Each is filed under the prefix that all its keys share, so a
// change of a key looks only at the polls under its own prefixes.
using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Store.Watching;

internal sealed class ParkedPolls
{
    private readonly Dictionary<int, Dictionary<ByteString, List<ChangePoll>>> _byPrefixLength = [];

    public int Count { get; private set; }

    public void Add(ChangePoll poll)
    {
        int length = SharedLength(poll.Keys);
        ByteString prefix = UnsafeByteOperations.UnsafeWrap(poll.Keys.Start.Memory[..length]);
        _byPrefixLength.TryAdd(length, []);
        _byPrefixLength[length].TryAdd(prefix, []);
        _byPrefixLength[length][prefix].Add(poll);
        Count++;
    }

    /// <summary>Moves the polls that the change concerns into <paramref name="taken"/>.</summary>
    public void Take(Change change, List<ChangePoll> taken)
    {
        Predicate<ChangePoll> concerns = poll => poll.Keys.Clip(change, poll.Asked) is not null;
        if (change.Kind == ChangeKind.RangeDeleted)
        {
            Take(concerns, taken);
            return;
        }

        foreach ((int length, Dictionary<ByteString, List<ChangePoll>> byPrefix) in _byPrefixLength)
        {
            if (length <= change.Key.Length)
            {
                Take(byPrefix, UnsafeByteOperations.UnsafeWrap(change.Key.Memory[..length]), concerns, taken);
            }
        }
    }

    /// <summary>Looks at all polls.</summary>
    public void Take(Predicate<ChangePoll> isWanted, List<ChangePoll> taken)
    {
        foreach (Dictionary<ByteString, List<ChangePoll>> byPrefix in _byPrefixLength.Values)
        {
            foreach (ByteString prefix in byPrefix.Keys)
            {
                Take(byPrefix, prefix, isWanted, taken);
            }
        }
    }

    /// <summary>The end of a prefix's range is that prefix with its last byte raised by one.</summary>
    private static int SharedLength(KeyInterval keys)
    {
        int common = keys.Start.Span.CommonPrefixLength(keys.End.Span);
        return keys.End.Length == common + 1 && keys.Start.Length > common && keys.End[common] == keys.Start[common] + 1
            ? common + 1
            : common;
    }

    private void Take(
        Dictionary<ByteString, List<ChangePoll>> byPrefix, ByteString prefix, Predicate<ChangePoll> isWanted,
        List<ChangePoll> taken)
    {
        if (!byPrefix.TryGetValue(prefix, out List<ChangePoll>? polls))
        {
            return;
        }

        // Each poll is tested once, since the result may depend on state that another thread changes.
        int kept = 0;
        for (int i = 0; i < polls.Count; i++)
        {
            if (isWanted(polls[i]))
            {
                taken.Add(polls[i]);
            }
            else
            {
                polls[kept++] = polls[i];
            }
        }

        Count -= polls.Count - kept;
        polls.RemoveRange(kept, polls.Count - kept);
        if (kept == 0 && byPrefix.Remove(prefix) && byPrefix.Count == 0)
        {
            _byPrefixLength.Remove(prefix.Length);
        }
    }
}
