// Owns the pools that the callers of one store share, and the tenants that use them (Share law). Thread-safe.
using System.Collections.Concurrent;

namespace Kv.Store.Sharing;

public sealed class Shares(StoreOptions options, TimeProvider clock)
{
    /// <summary>Beyond this, idle users are forgotten: most of so many belong to earlier policies.</summary>
    private const int UsersMax = 20_000;

    private const uint LongLivedRetryMs = 1_000;

    /// <summary>More than a waiting call holds, so that calls always leave memory for their responses.</summary>
    private const int BytesPerCall = 40 * 1024;

    private readonly ConcurrentDictionary<string, Tenant> _users = [];
    private readonly ConcurrentDictionary<Tenant, bool> _connections = [];

    public FairPool Memory { get; } = new(
        Resource.Memory, options.RequestBytesMax, "the memory for requests (memory.bytesMax)", clock);

    public FairPool Calls { get; } = new(
        Resource.Calls,
        options.RequestBytesMax / BytesPerCall,
        $"the {options.RequestBytesMax / BytesPerCall} calls in progress (memory.bytesMax)",
        clock);

    public FairPool Writes { get; } = new(
        Resource.Writes, options.ProposalBytesMax, "the bytes of writes that wait (raft.proposalBytesMax)", clock)
    {
        RetryAfterMs = 50,
    };

    public FairPool Polls { get; } = new(
        Resource.Polls, WatchLoop.PollsMax, $"the {WatchLoop.PollsMax} polls of watches", clock)
    {
        RetryAfterMs = LongLivedRetryMs,
    };

    public FairPool Watches { get; } = new(
        Resource.Watches,
        options.RoutedWatchesMax,
        $"the {options.RoutedWatchesMax} watches and polled queues (memory.bytesMax)",
        clock)
    {
        RetryAfterMs = LongLivedRetryMs,
    };

    public FairPool Views { get; } = new(
        Resource.Views, ViewLoop.ViewsMax, $"the {ViewLoop.ViewsMax} open views", clock)
    {
        RetryAfterMs = LongLivedRetryMs,
    };

    /// <summary>For the store's own work, and for requests that other stores have admitted.</summary>
    public Tenant Store { get; } = new(Protocol.Access.Policy.StoreUser, isUser: true);

    public TrafficTable Traffic { get; } = new(clock);

    public IEnumerable<FairPool> Pools => [Memory, Writes, Polls, Watches, Views, Calls];

    public IEnumerable<Tenant> Tenants => _users.Values.Concat(_connections.Keys).Append(Store);

    public Tenant OfUser(string name)
    {
        if (_users.TryGetValue(name, out Tenant? known))
        {
            return known;
        }

        if (_users.Count >= UsersMax)
        {
            foreach (Tenant idle in _users.Values.Where(static user => user.IsIdle))
            {
                _users.TryRemove(idle.Name, out _);
            }
        }

        return _users.GetOrAdd(name, new Tenant(name, isUser: true));
    }

    /// <summary>The tenant is listed until <see cref="CloseConnection"/>.</summary>
    public Tenant OpenConnection(string address)
    {
        var tenant = new Tenant(address, isUser: false);
        _connections[tenant] = true;
        return tenant;
    }

    public void CloseConnection(Tenant tenant) => _connections.TryRemove(tenant, out _);
}
