using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>A load, with its number of operations at full scale.</summary>
internal sealed record AgingLoad(
    string Name, long Operations, int OperationsPerStep, Func<IKvClient, string, ILane> NewLane)
{
    public const string Prefix = "load/";

    public static readonly IReadOnlyList<AgingLoad> All =
    [
        new("trim", 100_000, 1, static (client, prefix) => new TrimmedLog(client, prefix)),
        new("trim-view", 100_000, 1, static (client, prefix) => new TrimmedLog(client, prefix)) { HasView = true },
        Queue("queue", reverse: false, inTransaction: false),
        Queue("queue-reverse", reverse: true, inTransaction: false),
        Queue("queue-tx", reverse: false, inTransaction: true),
        Queue("queue-tx-reverse", reverse: true, inTransaction: true),
        new("lock", 100_000, FairLock.Callers, static (client, prefix) => new FairLock(client, prefix)),
        new("sessions", 200_000, ExpiringSessions.SessionsPerStep,
            static (client, prefix) => new ExpiringSessions(client, prefix)) { HasTimeBounds = false },
        new("retention", 30_000, 1, static (client, prefix) => new RollingRetention(client, prefix))
        {
            HasTimeBounds = false,
        },
        new("tenants", 10_000, 1, static (client, prefix) => new Tenants(client, prefix)) { HasTimeBounds = false },
    ];

    /// <summary>Whether a view of the load's keys stays open throughout.</summary>
    public bool HasView { get; init; }

    /// <summary>Whether CPU time and latency are checked, or only printed.</summary>
    public bool HasTimeBounds { get; init; } = true;

    public ILane Lane(IKvClient client, int number) => NewLane(client, $"{Prefix}{Name}/{number:d4}/");

    private static AgingLoad Queue(string name, bool reverse, bool inTransaction) => new(
        name, 1_000_000, JobQueue.JobsPerStep,
        (client, prefix) => new JobQueue(client, prefix, reverse, inTransaction));
}
