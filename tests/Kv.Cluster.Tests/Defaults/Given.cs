namespace Kv.Cluster.Tests.Defaults;

/// <summary>What a call gets as its argument.</summary>
internal enum Given
{
    Empty = 0,
    Null = 1,
    Missing = 2,
    M = 3,
}
