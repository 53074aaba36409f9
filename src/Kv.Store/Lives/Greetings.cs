using Kv.Base;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Lives;

/// <summary>
/// Stores that start again are heard once they have looked at what others remember of them (Life law). A store that
/// finds itself older than that is a copy, and ends.
/// </summary>
internal sealed class Greetings(LoopParts loop)
{
    /// <summary>An answer may be lost; another one is worth sending after this.</summary>
    private const int GreetAgainMs = 50;

    /// <summary>Stores that are to be told now what is remembered of them, and what was checked.</summary>
    private readonly HashSet<StoreId> _greetings = [];

    /// <summary>Whether the sender's messages count.</summary>
    public bool Hears(StoreId from, Incarnation incarnation, StoreEnvelope envelope)
    {
        if (envelope.Held is { } remembered)
        {
            if (loop.Lives.WhyNotMine(remembered) is { } reason)
            {
                EndAsCopy(from, remembered, reason);
            }

            loop.Marks.NoteChecked(from, remembered);
            if (remembered.Life != loop.Lives.Current)
            {
                Greet(from);
            }
        }

        if (envelope.Life == 0)
        {
            // The answer to a call, which tells what is remembered and nothing else.
            return false;
        }

        if (!loop.Marks.Hears(from, incarnation, envelope))
        {
            Greet(from);
            return false;
        }

        return true;
    }

    /// <summary>
    /// Somebody told of a later life of the store, which never spoke here, and the known one speaks on: that was a copy
    /// of its folder, which has no say in where the store is.
    /// </summary>
    public bool IsTheOneWeKnow(StoreId from, StoreEnvelope envelope) =>
        envelope.Heartbeat?.Info is { } told && told.Id == from.Value
        && loop.Marks.Find(from) is { } held && held.Life == envelope.Life && loop.Stores.Reinstate(told);

    private void Greet(StoreId store)
    {
        StoreContact contact = loop.Contacts.ContactOf(store);
        if (loop.Now.MsSince(contact.GreetedAt) >= GreetAgainMs && !loop.Stores.IsLost(store))
        {
            contact.GreetedAt = loop.Now;
            loop.Outbox.To(store, Lane.Control);
            _greetings.Add(store);
        }
    }

    public void AddMarks(StoreId to, StoreEnvelope envelope)
    {
        if (_greetings.Remove(to) || envelope.Heartbeat is not null)
        {
            loop.Marks.AddTo(envelope, to);
        }
    }

    /// <summary>It has forgotten votes and entries that others rely on: it must neither vote nor serve again.</summary>
    private void EndAsCopy(StoreId by, StoreMark remembered, string why)
    {
        string refusal = $"this directory is an older copy of store {loop.Context.Id}'s: store {by} says that {why}. "
            + "Put the newest directory back, or start with --join and an empty one to take its place as a new store; "
            + "if there is nothing better, recovery.acceptOldCopy=true starts it without a vote";
        new Refusal(remembered.Incarnation, refusal).Write(loop.Context.Engine);
        throw new StoreLostException(refusal);
    }
}
