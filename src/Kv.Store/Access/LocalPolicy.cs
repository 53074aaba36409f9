// Owns this store's copy of the access policy. Invariants: its version never falls; a policy is enforced at once, and
// confirmed to others when it is on disk (Access law).
using System.Collections.Concurrent;
using Google.Protobuf;
using Kv.Engine;
using Kv.Protocol.Access;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Meta;

namespace Kv.Store.Access;

/// <summary>Safe from any thread.</summary>
public sealed class LocalPolicy
{
    internal const string Starting = "the store is starting, and has not checked its access policy yet";

    private readonly Lock _lock = new();
    private volatile Policy _current = new(new AccessPolicy());
    private volatile AccessPolicy? _durable;
    private volatile string? _whyUnsure;

    public Policy Current => _current;

    /// <summary>The version that survives a crash.</summary>
    public ulong Confirmed => _durable?.Version ?? 0;

    /// <summary>Why the policy may be out of date, so that no data is served; null = there is no such sign.</summary>
    public string? WhyUnsure
    {
        get => _whyUnsure;
        internal set => _whyUnsure = value;
    }

    /// <summary>This store listens beyond loopback without TLS.</summary>
    public bool IsExposed { get; init; }

    /// <summary>See <see cref="OpenClusters"/>. This store then enforces every policy, also one that is off.</summary>
    public bool NeedsAccessControl { get; init; }

    /// <summary>Receives each policy that is on disk. It may block.</summary>
    public Action<AccessPolicy>? OnDurable { get; init; }

    /// <summary>What each other store has said last, by its id.</summary>
    internal ConcurrentDictionary<ulong, PolicyNews> Others { get; } = [];

    internal Action<AccessPolicy>? OnNewer { get; set; }

    public static void Add(IEngineBatch batch, AccessPolicy? policy)
    {
        if (policy is null)
        {
            batch.Delete(ColumnFamily.Meta, MetaKeys.Policy);
        }
        else
        {
            batch.Put(ColumnFamily.Meta, MetaKeys.Policy, policy.ToByteArray());
        }
    }

    public PolicyNews NewsOf(ulong store) => Others.GetValueOrDefault(store) ?? new PolicyNews();

    /// <summary>Before the store runs. A store token without a policy shows that the policy was lost.</summary>
    public void Load(IEngineReader engine, string? storeToken = null)
    {
        WhyUnsure = Starting;
        if (engine.Get(ColumnFamily.Meta, MetaKeys.Policy) is { } row)
        {
            _current = Enforced(AccessPolicy.Parser.ParseFrom(row));
            Confirm(_current.Message);
        }
        else if (storeToken is not null)
        {
            _current = new Policy(new AccessPolicy { Mode = AccessMode.On, StoreToken = storeToken });
        }
    }

    /// <summary>Takes a committed policy, unless this one is as new.</summary>
    public void Offer(AccessPolicy policy)
    {
        lock (_lock)
        {
            if (policy.Version > _current.Version)
            {
                _current = Enforced(policy);
                OnNewer?.Invoke(policy);
            }
        }
    }

    internal void Confirm(AccessPolicy policy)
    {
        OnDurable?.Invoke(policy);
        _durable = policy;
    }

    /// <summary>The mode may have been switched off while this store was down, and could not object.</summary>
    private Policy Enforced(AccessPolicy policy) => new(policy) { IsAlwaysOn = NeedsAccessControl };
}
