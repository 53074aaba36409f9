// Owns the recent changes of one region, and the polls that wait for the next. Used inside the watch loop.
// Invariant: no key of a parked poll has changed between that poll's revisions and Revision (Change law).
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Watching;

internal sealed class RegionFeed
{
    /// <summary>By rising <see cref="ChangeBlock.To"/>, which is the order of apply for each key.</summary>
    private List<ChangeBlock> _blocks = [];

    public ulong Version { get; private set; }

    public ulong Revision { get; private set; }

    public ulong KeptUntil { get; private set; }

    public ParkedPolls Parked { get; } = new();

    /// <summary>The polls that wait for the entry that extends <see cref="KeptUntil"/>.</summary>
    public List<ChangePoll> Renewing { get; } = [];

    /// <summary>Responds to the parked polls that the update concerns, or might concern.</summary>
    public void Apply(FeedUpdate update)
    {
        // Blocks come in the order of apply, and each ends at its update's revision (Change law).
        Invariant.Require(update.Block is not { } next || (next.From <= next.To && next.To == update.Revision));
        Invariant.Require(update.Block is null || _blocks.Count == 0 || _blocks[^1].To <= update.Block.To);
        var woken = new List<ChangePoll>();
        if (update.Version != Version || (update.Block?.From ?? update.Revision) != Revision)
        {
            Parked.Take(static _ => true, woken);
        }

        Change[] changes = Parked.Count > 0 ? update.Block?.Read(keysOnly: true) ?? [] : [];
        for (int i = 0; i < changes.Length && Parked.Count > 0; i++)
        {
            Parked.Take(changes[i], woken);
        }

        Respond(woken, update.Block);
        if (update.Ancestor?.Feed is { } ancestor)
        {
            _blocks = [.. _blocks.Union(ancestor._blocks).OrderBy(static block => block.To)];
        }

        _blocks.AddRange(update.Block is null ? [] : [update.Block]);
        (Version, Revision, KeptUntil) = (update.Version, update.Revision, update.KeptUntil);
    }

    /// <summary>Ends the wait of some parked polls.</summary>
    public void Release(Predicate<ChangePoll> isDue)
    {
        var due = new List<ChangePoll>();
        Parked.Take(isDue, due);
        Respond(due, next: null);
    }

    /// <summary>Moves the poll as far as the blocks reach and its response holds.</summary>
    /// <returns>The revisions that it was behind.</returns>
    public ulong Advance(ChangePoll poll)
    {
        ulong lowest = poll.Cursor.Within(poll.Keys).Min(span => span.Revision == 0 ? Revision : span.Revision);
        int first = _blocks.FindLastIndex(block => block.To <= lowest) + 1;
        for (int i = first; i < _blocks.Count && !poll.IsFull; i++)
        {
            poll.Take(_blocks[i]);
        }

        return Revision - Math.Min(lowest, Revision);
    }

    /// <summary>Drops evicted blocks. False = the feed holds no block and no poll.</summary>
    public bool Trim()
    {
        int kept = _blocks.FindIndex(static block => !block.IsEvicted);
        _blocks.RemoveRange(0, kept < 0 ? _blocks.Count : kept);
        if (_blocks.Count < _blocks.Capacity / 4)
        {
            _blocks.TrimExcess();
        }

        return _blocks.Count + Parked.Count > 0;
    }

    private void Respond(List<ChangePoll> polls, ChangeBlock? next)
    {
        foreach (ChangePoll poll in polls)
        {
            poll.Cursor = poll.Cursor.With(poll.Keys, had => Math.Max(had, Revision));
            if (next is not null)
            {
                poll.Take(next);
            }

            poll.Respond();
        }
    }
}
