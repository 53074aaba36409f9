using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Standby;

internal enum StandbyPhase
{
    Following,

    /// <summary>The services are fenced out, and a promotion applies the last steps.</summary>
    Promoting,

    /// <summary>The data is final, and the promotion removes the standby's own keys.</summary>
    Promoted,

    /// <summary>The init is undone, and the standby's own keys are being removed.</summary>
    Cancelled,
}

/// <summary>Whether a promoted cluster takes its primary's place.</summary>
internal enum Succession
{
    /// <summary>It does not, as in a drill: no client follows it, and the primary stays writable.</summary>
    Detached,

    /// <summary>It does, and the operator has confirmed that the primary is gone.</summary>
    PrimaryLost,
}

/// <summary>Makes a cluster a standby. Only init writes a new one.</summary>
/// <param name="Format">Of all keys below <see cref="StandbyKeys.Prefix"/>.</param>
/// <param name="Id">New with each init.</param>
/// <param name="Primary">The primary's cluster id.</param>
/// <param name="SequenceAdvance">Each sequence is kept so far ahead of the primary's.</param>
internal sealed record StandbyRole(int Format, string Id, ulong Primary, long SequenceAdvance)
{
    public const int CurrentFormat = 1;

    public StandbyPhase Phase { get; init; }

    /// <summary>The cluster was no standby before, so its own data is whole until the first step is begun.</summary>
    public bool MayCancel { get; init; }

    /// <summary>The time that a promotion was given, so that it resumes with it.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>The cluster's write mode before its init, for a cancel; null = that init has set none.</summary>
    public StoredMode? ModeBefore { get; init; }

    /// <summary>Null = no switchover is in progress.</summary>
    public BegunSwitchover? Switchover { get; init; }

    /// <summary>What a promotion was told about the primary, so that it resumes with it; null = nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Succession? Succession { get; init; }

    /// <summary>Whether its promotion begins a term. One that goes back in time is often only for an export.</summary>
    public bool TakesOver() => Succession is { } told
        ? told == Standby.Succession.PrimaryLost
        : At is null || At == DateTimeOffset.MaxValue;

    /// <exception cref="RecoveryException">The standby follows another cluster.</exception>
    public void RequirePrimary(ulong cluster)
    {
        if (cluster != Primary)
        {
            throw RecoveryException.Failure(
                $"the standby follows cluster {new ClusterId(Primary)}, but --primary is cluster "
                    + $"{new ClusterId(cluster)}; if the primary was lost, see 'kvctl standby promote'");
        }
    }
}

/// <summary>A write mode without its epoch.</summary>
internal sealed record StoredMode(WriteModeKind Kind, ulong Primary)
{
    public static readonly StoredMode Writable = new(WriteModeKind.Writable, Primary: 0);

    public static StoredMode Of(WriteMode mode) => new(mode.Kind, mode.PrimaryClusterId);

    public WriteMode At(ulong epoch) => new() { Epoch = epoch, Kind = Kind, PrimaryClusterId = Primary };
}

/// <param name="PrimaryBefore">The mode that a cancel gives back; null = an older kvctl could not set one.</param>
internal sealed record BegunSwitchover(StoredMode? PrimaryBefore);

/// <summary>The longest key and value that a cluster accepts.</summary>
internal sealed record RowLimits(int KeyBytes, int ValueBytes)
{
    public static RowLimits Of(Client.IKvClient client)
    {
        Protocol.Limits limits = Client.KvClient.Inside(client)!.Limits;
        return new RowLimits(limits.KeyBytesMax, limits.ValueBytesMax);
    }

    /// <summary>The settings that have to be raised; null = none.</summary>
    public string? Lack(int keyBytes, int valueBytes) => (keyBytes > KeyBytes, valueBytes > ValueBytes) switch
    {
        (true, true) => $"limits.keyBytesMax={keyBytes} and limits.valueBytesMax={valueBytes}",
        (true, false) => $"limits.keyBytesMax={keyBytes}",
        (false, true) => $"limits.valueBytesMax={valueBytes}",
        _ => null,
    };

    public string? WhyBelow(RowLimits? primary) => Lack(primary?.KeyBytes ?? 0, primary?.ValueBytes ?? 0) is { } lack
        ? $"the standby's stores need the primary's limits: {lack}"
        : null;
}

/// <summary>A range of keys in a record; an empty end is open.</summary>
internal sealed record StoredRange(byte[] Start, byte[] End)
{
    public KeyInterval ToInterval() => KeyInterval.Of(Start, End);
}

/// <summary>Committed after all chunks of its step.</summary>
/// <param name="Time">Taken after the step's view had opened, so the step has no later write.</param>
/// <param name="ChunkCount">The chunks are numbered from 0.</param>
/// <param name="IsWhole">After this step, the standby has all keys.</param>
internal sealed record StepHeader(DateTimeOffset Time, long ChunkCount, bool IsWhole)
{
    /// <summary>A range whose values without a TTL have <see cref="Digest"/> after this step.</summary>
    public StoredRange? Checked { get; init; }

    public uint Digest { get; init; }
}

/// <summary>The newest step that the standby has whole.</summary>
internal sealed record SentSteps
{
    /// <summary>0 = there is none.</summary>
    public long Number { get; init; }

    /// <summary>The standby has all writes before this time. It also moves while the primary is idle.</summary>
    public DateTimeOffset CurrentAt { get; init; }

    /// <summary>The revisions of the step's view.</summary>
    public string? Cursor { get; init; }

    /// <summary>The time of the step that finished the first copy; null = none has.</summary>
    public DateTimeOffset? WholeAt { get; init; }

    /// <summary>Where the first copy goes on, and after it the comparison; null = at the first key.</summary>
    public byte[]? NextKey { get; init; }

    /// <summary>The <see cref="AppliedSteps.MismatchCount"/> up to which ranges were sent again.</summary>
    public long RepairCount { get; init; }

    public double PauseMs { get; init; }

    public double IntervalMs { get; init; }

    /// <summary>Why no further step may be sent; null = there is no such reason.</summary>
    public string? Halted { get; init; }

    /// <summary>The primary's regions remember the step's view by this; 0 = they do not.</summary>
    public ulong ViewStamp { get; init; }

    /// <summary>Another cluster that has taken the primary's writes; 0 = none has.</summary>
    public ulong Successor { get; init; }

    /// <summary>Null = no sender has recorded them.</summary>
    public RowLimits? PrimaryLimits { get; init; }
}

/// <summary>The newest step that the standby's keys show.</summary>
internal sealed record AppliedSteps
{
    public long Number { get; init; }

    /// <summary>The next step may be applied in part.</summary>
    public bool IsNextBegun { get; init; }

    /// <summary>Merged steps up to this one may be applied in part.</summary>
    public long BegunThrough { get; init; }

    /// <summary>Why a waiting step cannot be applied; null = no such step was found.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Of the newest step that was begun: no promotion can go back before it.</summary>
    public DateTimeOffset Time { get; init; }

    public bool IsWhole { get; init; }

    /// <summary>The next step cannot be read, so the standby cannot follow any further.</summary>
    public bool IsNextCorrupt { get; init; }

    public TimeSpan Delay { get; init; }

    public long MismatchCount { get; init; }

    /// <summary>The range that has differed from the primary last.</summary>
    public StoredRange? Mismatch { get; init; }

    /// <summary>Whether the keys show a state of the primary.</summary>
    public bool IsConsistent() => IsWhole && !IsNextBegun;

    /// <summary>What can be done when the next step cannot be read.</summary>
    public string DescribeWaysOut()
    {
        const string Copy = "copy the primary again with 'kvctl standby init --replace', and restart both services";
        string time = $"{Time.AddSeconds(1).UtcDateTime:s}Z";
        return IsConsistent()
            ? $"{Copy}; if the primary is lost, run 'kvctl standby promote --at {time}' with --primary-lost"
            : $"{Copy}; if the primary is lost, restore a backup into a new cluster";
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, UseStringEnumConverter = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(StandbyRole))]
[JsonSerializable(typeof(InitRaise))]
[JsonSerializable(typeof(StepHeader))]
[JsonSerializable(typeof(SentSteps))]
[JsonSerializable(typeof(AppliedSteps))]
internal sealed partial class StandbyRecords : JsonSerializerContext
{
    public static byte[] Write<T>(T record) => JsonSerializer.SerializeToUtf8Bytes(record, TypeOf<T>());

    /// <exception cref="RecoveryException">The value is no such record.</exception>
    public static T? Parse<T>(string key, byte[]? value)
        where T : class
    {
        try
        {
            return value is null ? null : JsonSerializer.Deserialize(value, TypeOf<T>());
        }
        catch (JsonException e)
        {
            throw RecoveryException.Failure($"the reserved key {key} does not hold a standby's record: {e.Message}", e);
        }
    }

    public static async Task<T?> ReadAsync<T>(IStandby standby, string key, CancellationToken cancellationToken)
        where T : class => Parse<T>(key, await standby.GetAsync(key, cancellationToken));

    /// <summary>Null = it is missing or corrupt.</summary>
    public static async Task<StepHeader?> FindHeaderAsync(
        IStandby standby, string id, long number, CancellationToken cancellationToken) =>
        ParseHeader(await standby.GetAsync(StandbyKeys.Header(id, number), cancellationToken));

    /// <inheritdoc cref="FindHeaderAsync"/>
    public static StepHeader? ParseHeader(byte[]? value)
    {
        try
        {
            return value is null ? null : JsonSerializer.Deserialize(value, TypeOf<StepHeader>());
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static JsonTypeInfo<T> TypeOf<T>() => (JsonTypeInfo<T>)Default.GetTypeInfo(typeof(T))!;
}
