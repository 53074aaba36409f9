// Owns the value of a job, which all clients share: a line of JSON, then the payload (docs/internals/queues.md).
using System.Text.Json;
using System.Text.Json.Serialization;
using Kv.Protocol;

namespace Kv.Client.Queues;

internal sealed record JobRecord
{
    public const string MalformedError = "the key or the value does not have the format of a job";
    public const string ExpiredError = "the claim expired: its worker crashed, froze or lost the cluster";
    public const int AttemptsMax = 1_000;
    public const int ClaimMsMax = 3_600_000;
    public const int ErrorLengthMax = 2_000;

    /// <summary>Begins the claim of an attempt that runs beside no other job.</summary>
    public const string AloneMark = "alone-";

    private const int PostponedSecondsMin = 10;
    private const int PostponedSecondsMax = 3_600;

    /// <summary>The attempts that have begun.</summary>
    public int Attempts { get; init; }

    /// <summary>How often the job was given back because its completion was rejected.</summary>
    public int Postponed { get; init; }

    /// <summary>A random mark of the attempt that holds the job; null = none does.</summary>
    public string? Claim { get; init; }

    public int ClaimMs { get; init; }

    public string? Error { get; init; }

    public string? Traceparent { get; init; }

    [JsonIgnore]
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>It doubles with each postponement.</summary>
    [JsonIgnore]
    public TimeSpan PostponedDelay =>
        TimeSpan.FromSeconds(Math.Min(PostponedSecondsMax, PostponedSecondsMin * Math.Pow(2, Postponed - 1)));

    /// <exception cref="KvInvalidRequestException">The payload is over its limit.</exception>
    public static JobRecord New(ReadOnlyMemory<byte> payload, string? traceparent) =>
        payload.Length <= JobFormat.PayloadBytesMax
            ? new JobRecord { Payload = payload, Traceparent = traceparent }
            : throw new KvInvalidRequestException(
                nameof(payload),
                $"payload: {payload.Length} bytes, and a job has at most {JobFormat.PayloadBytesMax}; store the data "
                    + "under a key, and enqueue that key");

    /// <summary>Null = the value is malformed.</summary>
    public static JobRecord? Parse(ReadOnlyMemory<byte> value)
    {
        int end = JobFormat.HeaderBytesOf(value.Span);
        if (end < 0)
        {
            return null;
        }

        try
        {
            JobRecord? header = JsonSerializer.Deserialize(value.Span[..end], JobJson.Default.JobRecord);
            return header is { Attempts: >= 0 and <= AttemptsMax, ClaimMs: >= 0 and <= ClaimMsMax }
                and { Postponed: >= 0 and <= AttemptsMax }
                ? header with { Payload = value[(end + 1)..] }
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public JobRecord Failed(string error) =>
        this with { Claim = null, ClaimMs = 0, Error = error[..Math.Min(error.Length, ErrorLengthMax)] };

    public byte[] ToBytes() =>
        [.. JsonSerializer.SerializeToUtf8Bytes(this, JobJson.Default.JobRecord), (byte)'\n', .. Payload.Span];
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(JobRecord))]
internal sealed partial class JobJson : JsonSerializerContext;
