using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Placement.Founding;

/// <summary>
/// Passes an init on to the initial store that coordinates it, and waits for that store as long as the coordinator
/// waits for the others. An init may be repeated.
/// </summary>
internal sealed class InitForwarding(
    FoundingOptions options, IFoundingPeer peers, TimeProvider clock, Action<Action> post)
{
    private const int WaitingMax = 64;

    /// <summary>Those that are to be sent, oldest first.</summary>
    private readonly List<(Instant Due, Init Init)> _waiting = [];

    public Instant NextDue =>
        _waiting.Aggregate(Instant.Never, static (next, one) => one.Due < next ? one.Due : next);

    public void Add(string coordinator, InitRequest request, Instant now, Action<FoundingReply<InitResponse>> done) =>
        Send(new Init(coordinator, request, now.PlusMs(options.InspectTimeoutMs), done));

    public bool Advance(Instant now)
    {
        Init[] due = [.. _waiting.Where(one => one.Due <= now).Select(static one => one.Init)];
        _waiting.RemoveAll(one => one.Due <= now);
        foreach (Init init in due)
        {
            Send(init);
        }

        return due.Length > 0;
    }

    private void Send(Init init) =>
        peers.Init(init.Coordinator, init.Request, reply => post(() => OnReply(init, reply)));

    private void OnReply(Init init, FoundingReply<InitResponse> reply)
    {
        Instant now = Instant.Now(clock);
        if (reply.Failure is null)
        {
            init.Done(reply);
        }
        else if (now < init.GiveUp && _waiting.Count < WaitingMax)
        {
            _waiting.Add((now.PlusMs(options.RetryMs), init));
        }
        else
        {
            init.Done(FoundingReply<InitResponse>.Failed(
                $"{init.Coordinator} coordinates this bootstrap and cannot be reached: {reply.Failure}"));
        }
    }

    private sealed record Init(
        string Coordinator, InitRequest Request, Instant GiveUp, Action<FoundingReply<InitResponse>> Done);
}
