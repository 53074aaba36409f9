using Kv.Base;
using Kv.Server.Options;
using Kv.Store;

namespace Kv.Simulation.Operators;

/// <summary>A machine with fixed addresses. Its settings, its directory and its process change.</summary>
internal sealed class Machine
{
    private readonly OperatorWorld _world;

    public Machine(OperatorWorld world, int number)
    {
        _world = world;
        Name = $"m{number}";
        Settings = Defaults;
    }

    public string Name { get; }

    public string ClientAddress => $"{Name}:7400";

    public string PeerAddress => $"{Name}:7401";

    public ServerOptions Defaults => new() { AdvertiseClient = ClientAddress, AdvertisePeer = PeerAddress };

    public ServerOptions Settings { get; private set; }

    public bool HasOwnAddresses => Settings.ClientAddress == ClientAddress && Settings.PeerAddress == PeerAddress;

    public DataDirectory Directory { get; private set; } = DataDirectory.Empty();

    /// <summary>The cluster that it has served with its present settings, since the start that entered it.</summary>
    public ClusterBook? ConfiguredFor { get; set; }

    /// <summary>Machines reach each other if this is equal.</summary>
    public int Side { get; set; }

    public bool ChecksReadiness { get; set; }

    /// <summary>Null = none runs.</summary>
    public SimServer? Server { get; private set; }

    public LocalStore? Store => Server?.Serving?.Store;

    public bool ServesClients => Server?.Serving?.Checked.IsCompleted == true;

    /// <summary>Why its last process has ended by itself; null = it has not.</summary>
    public string? Rejection { get; private set; }

    /// <summary>Whether its store runs a replica that a recovery can continue with.</summary>
    public bool HasPeer(RegionId region) => Store?.Table.Find(region) is not null;

    public void Configure(ServerOptions settings)
    {
        Stop();
        Settings = settings;
        ConfiguredFor = null;
    }

    public void Mount(DataDirectory directory)
    {
        Stop();
        Directory = directory;
    }

    public void Start()
    {
        if (Server is null)
        {
            Rejection = null;
            Server = new SimServer(_world, this);
            Server.Start();
        }
    }

    public void Stop(bool losesPower = false)
    {
        if (Server is not null)
        {
            Server.Kill();
            Server = null;
            Directory.Leave(losesPower, _world.Random);
        }
    }

    public void OnRejected(string why)
    {
        _world.Note($"{Name} exits: {why}");
        Stop();
        Rejection = why;
        Directory.IsCopy |= Directory.Owner is { HasForked: true }
            && why.Contains("older copy", StringComparison.Ordinal);
    }

    public override string ToString() => Directory.Owner is { } owner ? $"{Name} ({owner})" : Name;
}
