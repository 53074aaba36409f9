// Owns the client's side of the Once law: its session, and the newest region time seen. A process that is cloned with
// its virtual machine shares the session with the clone. So after new operations have arrived, the sequence skips a
// random count: the two never use one identity for two writes. The one that falls behind begins a new session.
using Kv.Base;
using Kv.Protocol.Commands;

namespace Kv.Client.Core;

internal sealed class WriteSession(SessionId first)
{
    /// <summary>A new session begins long before the sequence could overflow.</summary>
    private const ulong SequenceMax = 1UL << 62;

    private SessionNumbers _numbers = new(first);
    private bool _mayBeCloned;

    /// <summary>Draws numbers that differ between clones; null = none, and the sequence rises by one.</summary>
    public Func<ulong>? Entropy { get; set; }

    /// <summary>
    /// Newest region time that any response carried, in microseconds. New writes are stamped with it, except in a
    /// region that lags far behind (<see cref="RegionTimeEstimate"/>).
    /// </summary>
    public ulong NewestRegionTime { get; private set; }

    public void OnRegionTime(ulong regionTime) => NewestRegionTime = Math.Max(NewestRegionTime, regionTime);

    /// <summary>Operations have arrived, perhaps after a clone. One draw serves all their writes.</summary>
    public void OnOperations()
    {
        _mayBeCloned = true;

        // Not in Issue: the holds of a parallel commit share one session.
        if (_numbers.Last > SequenceMax)
        {
            TryLeave(_numbers);
        }
    }

    public WriteTicket Issue()
    {
        if (_mayBeCloned && Entropy is not null)
        {
            _mayBeCloned = false;
            _numbers.Skip((uint)Entropy());
        }

        return _numbers.Issue();
    }

    /// <summary>Writes that have an identity keep it.</summary>
    public void Begin(SessionId session) => _numbers = new SessionNumbers(session);

    /// <summary>Gives later writes another session than this one. False = it cannot draw one.</summary>
    public bool TryLeave(SessionNumbers session)
    {
        if (Entropy is not null && session == _numbers)
        {
            Begin(new SessionId(Entropy(), Entropy()));
        }

        return session != _numbers;
    }

    public static void Share(WriteTicket ticket)
    {
        Invariant.Require(ticket.HolderCount > 0);
        ticket.HolderCount++;
        ticket.IsShared = true;
    }

    public static void Release(WriteTicket ticket)
    {
        Invariant.Require(ticket.HolderCount > 0);
        ticket.HolderCount--;
    }

    /// <summary>The identity to send; its session, sequence and stamp are the same in every retry.</summary>
    public static Protocol.V1.WriteIdentity Identify(WriteTicket ticket, ulong stamp) => new()
    {
        Session = ticket.Session.Id,
        Sequence = ticket.Sequence,
        Stamp = stamp,
        LowestUnacknowledged = ticket.Session.LowestUnacknowledged,
        IsUndivided = !ticket.IsShared,
    };
}
