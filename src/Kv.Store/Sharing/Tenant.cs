namespace Kv.Store.Sharing;

/// <summary>Whose share a request uses: its user's, or without access control its connection's. Thread-safe.</summary>
/// <param name="name">A user's name, or a connection's address.</param>
/// <param name="isUser">False for a connection.</param>
public sealed class Tenant(string name, bool isUser)
{
    private static readonly int ResourceCount = Enum.GetValues<Resource>().Length;

    private readonly long[] _used = new long[ResourceCount];
    private readonly long[] _rejectedCounts = new long[ResourceCount];

    public string Name => name;

    public bool IsUser => isUser;

    public bool IsIdle => Array.TrueForAll(_used, static used => used == 0);

    public long Used(Resource resource) => Volatile.Read(ref _used[(int)resource]);

    /// <summary>Requests that were rejected because the tenant had used up its share.</summary>
    public long RejectedCount(Resource resource) => Volatile.Read(ref _rejectedCounts[(int)resource]);

    public override string ToString() => isUser ? $"user {name}" : $"connection {name}";

    /// <summary>Returns the new amount.</summary>
    internal long Add(Resource resource, long amount) => Interlocked.Add(ref _used[(int)resource], amount);

    internal void CountRejected(Resource resource) => Interlocked.Increment(ref _rejectedCounts[(int)resource]);
}
