namespace Kv.Cluster.Tests.Races;

/// <summary>A read takes either the key or its whole group. The .NET client chooses a store by itself.</summary>
internal sealed record ReadTarget(KeyGroup Group, KeyStates States, int Store, CancellationToken Token)
{
    public string Key => States.Key;
}
