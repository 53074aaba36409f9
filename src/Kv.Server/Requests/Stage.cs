namespace Kv.Server.Requests;

/// <summary>What a request waits for inside a store; see docs/operate/monitoring.md.</summary>
internal enum Stage
{
    KeyWait,
    Queue,
    LogSync,
    Replication,
    Apply,
    ReadIndex,
    Read,
    Forward,
}

internal readonly record struct StageTime(Stage Stage, long Nanoseconds);
