// Owns the repeated question of who is at some peer addresses. Invariant: replies are handled in the loop's own turn.
using Kv.Base;
using Kv.Protocol.Placement.V1;

namespace Kv.Placement.Founding;

/// <summary>Asks each of <see cref="Open"/> who is there, with a growing pause, until none is left.</summary>
public abstract class AddressPoll : Pump
{
    private const int PauseMsMin = 500;

    /// <summary>A store may be gone permanently, or start much later.</summary>
    private const int PauseMsMax = 30_000;

    private readonly Action<string, Action<FoundingReply<InspectResponse>>> _inspect;
    private readonly TimeProvider _clock;
    private readonly Mailbox<Action> _mailbox;
    private Instant _due = Instant.Zero;
    private int _pauseMs = PauseMsMin;

    /// <param name="inspect">Asks who is at an address; the callback is called once, from any thread.</param>
    /// <param name="clock">The clock seam.</param>
    protected AddressPoll(Action<string, Action<FoundingReply<InspectResponse>>> inspect, TimeProvider clock)
    {
        _inspect = inspect;
        _clock = clock;

        // Replies to calls: a few for each address.
        _mailbox = new Mailbox<Action>(this, 64);
    }

    public sealed override Instant NextDue => Open.Count == 0 ? Instant.Never : _due;

    /// <summary>The addresses that are still asked.</summary>
    protected HashSet<string> Open { get; } = [];

    public sealed override bool RunOnce()
    {
        List<Action> mail = _mailbox.Drain();
        foreach (Action item in mail)
        {
            item();
        }

        Instant now = Instant.Now(_clock);
        if (now < NextDue)
        {
            return mail.Count > 0;
        }

        _due = now.PlusMs(_pauseMs);
        _pauseMs = Math.Min(2 * _pauseMs, PauseMsMax);
        foreach (string address in Open)
        {
            _inspect(address, reply => _mailbox.Post(() => OnReply(address, reply)));
        }

        return true;
    }

    protected abstract void OnReply(string address, FoundingReply<InspectResponse> reply);
}
