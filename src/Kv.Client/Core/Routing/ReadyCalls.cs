// Owns the order of the calls that wait for one store's window (Deadline law). Urgent calls go first, and the callers
// of a gateway take turns (Share law). Of one caller the oldest call goes, or the newest while the oldest is short of
// time: sent in their order, all would then be late. No call is dropped here, so a burst that can complete does.
using Kv.Base;

namespace Kv.Client.Core;

internal sealed class ReadyCalls
{
    /// <summary>In this last part of its timeout, a call is short of time even at a quick store.</summary>
    private const int LastPart = 8;

    private readonly CallList _own = new();
    private readonly Dictionary<string, CallList> _byTenant = [];

    /// <summary>Calls leave their lists by themselves, so some of these may be empty.</summary>
    private readonly Queue<(string Tenant, CallList Calls)> _turns = new();

    public CallList Urgent { get; } = new();

    /// <summary>The list whose turn it is; empty = no call waits.</summary>
    public CallList Current
    {
        get
        {
            DropEmptyTurns();
            if (Urgent.Count > 0)
            {
                return Urgent;
            }

            return _own.Count > 0 || _turns.Count == 0 ? _own : _turns.Peek().Calls;
        }
    }

    public void Add(Call call, Instant now)
    {
        CallList calls = call.IsUrgent ? Urgent : ListOf(call.Tenant);
        if (calls != Urgent && calls.Last is { } newest && IsOld(call, now) && !IsOld(newest, now))
        {
            // A retry must not hide the newest call.
            calls.AddFirst(call);
        }
        else
        {
            calls.Add(call);
        }
    }

    /// <summary>The call to send next; null = none that waits could finish in time.</summary>
    /// <param name="responseMs">What the store takes for a request.</param>
    /// <param name="now">The time.</param>
    public Call? Peek(long responseMs, Instant now)
    {
        Call? next = Urgent.First ?? Choose(_own, responseMs, now);
        for (int left = _turns.Count; next is null && left > 0 && DropEmptyTurns(); left--)
        {
            next = Choose(_turns.Peek().Calls, responseMs, now);
            if (next is null)
            {
                _turns.Enqueue(_turns.Dequeue());
            }
        }

        return next;
    }

    /// <summary>Ends the turn of the call's tenant.</summary>
    public void Remove(Call call)
    {
        if (_turns.Count > 1 && _turns.Peek().Calls == call.List)
        {
            _turns.Enqueue(_turns.Dequeue());
        }

        call.List!.Remove(call);
    }

    private static Call? Choose(CallList calls, long responseMs, Instant now)
    {
        if (calls is not { First: { } oldest, Last: { } newest })
        {
            return null;
        }

        bool isShortOfTime = oldest.Deadline.MsSince(now) < (2 * responseMs) + (oldest.TimeoutMs / LastPart);
        Call next = isShortOfTime && IsOld(oldest, now) && newest.Deadline > oldest.Deadline ? newest : oldest;

        // A new call is always tried. An old one needs a margin, since responses vary.
        return !IsOld(next, now) || next.Deadline.MsSince(now) > responseMs + (responseMs / 3) ? next : null;
    }

    private static bool IsOld(Call call, Instant now) => 2 * call.Deadline.MsSince(now) < call.TimeoutMs;

    private CallList ListOf(string? tenant)
    {
        if (tenant is null)
        {
            return _own;
        }

        if (!_byTenant.TryGetValue(tenant, out CallList? calls))
        {
            _byTenant[tenant] = calls = new CallList();
            _turns.Enqueue((tenant, calls));
        }

        return calls;
    }

    /// <summary>False = no tenant has a call.</summary>
    private bool DropEmptyTurns()
    {
        while (_turns.Count > 0 && _turns.Peek().Calls.Count == 0)
        {
            _byTenant.Remove(_turns.Dequeue().Tenant);
        }

        return _turns.Count > 0;
    }
}
