namespace Kv.Cluster.Tests.Races;

/// <summary>The calls at which a thread can be paused, in the order of <c>pauses.c</c>.</summary>
internal enum PausePlace
{
    Write,
    Get,
    Snapshot,
    Iterator,
    Clock,
    Send,
}
