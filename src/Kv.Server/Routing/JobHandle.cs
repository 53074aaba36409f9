using Google.Protobuf;
using Kv.Client;
using Kv.Client.Queues;

namespace Kv.Server.Routing;

/// <summary>
/// One attempt at a job, from its offer to its end. The worker sends it with each call, so any store can take that.
/// </summary>
/// <param name="Queue">The queue's name.</param>
/// <param name="Key">The job's key.</param>
/// <param name="Revision">Which the job had when it was offered.</param>
/// <param name="IsExcused">See <see cref="OfferedJob.IsExcused"/>.</param>
/// <param name="Mark">Of the claim. It is drawn with the offer, so that all copies of the claim write the same.</param>
/// <param name="Options">Of the worker.</param>
internal sealed record JobHandle(
    string Queue, ByteString Key, ulong Revision, bool IsExcused, ulong Mark, KvWorkerOptions Options)
{
    private const byte Format = 3;

    public QueueKeys Keys { get; } = new(Queue);

    /// <exception cref="GatewayException">The text is no handle.</exception>
    public static JobHandle Parse(string text) => OpaqueText.Read(text, Format, "job", static input =>
    {
        try
        {
            var job = new JobHandle(
                input.ReadString(), input.ReadBytes(), input.ReadUInt64(), input.ReadBool(), input.ReadFixed64(),
                OptionsOf(input.ReadInt32(), input.ReadInt64(), input.ReadInt64(), input.ReadInt64()));
            OpaqueText.Require(job.Revision > 0 && job.Keys.All.Contains(job.Key.Memory)
                && job.Keys.Parse(job.Key.Span) is not null);
            return job;
        }
        catch (KvInvalidRequestException)
        {
            throw new FormatException();
        }
    });

    /// <exception cref="KvInvalidRequestException">An option is out of its range.</exception>
    public static KvWorkerOptions OptionsOf(long attemptsMax, long claimMs, long retryDelayMs, long retryDelayMsMax) =>
        new KvWorkerOptions
        {
            AttemptsMax = int.CreateSaturating(attemptsMax),
            ClaimTimeToLive = TimeOf(claimMs),
            RetryDelay = TimeOf(retryDelayMs),
            RetryDelayMax = TimeOf(retryDelayMsMax),
        }.CheckedCopy();

    /// <summary>A number beyond all limits becomes a time that is beyond them too.</summary>
    public static TimeSpan TimeOf(long milliseconds) =>
        TimeSpan.FromMilliseconds(Math.Clamp(milliseconds, -1, (long)TimeSpan.MaxValue.TotalMilliseconds - 1));

    public bool Holds(JobRecord record) => record.Claim?.EndsWith($"{Mark:x16}", StringComparison.Ordinal) == true;

    public override string ToString() => OpaqueText.Write(Format, output =>
    {
        output.WriteString(Queue);
        output.WriteBytes(Key);
        output.WriteUInt64(Revision);
        output.WriteBool(IsExcused);
        output.WriteFixed64(Mark);
        output.WriteInt32(Options.AttemptsMax);
        output.WriteInt64((long)Options.ClaimTimeToLive.TotalMilliseconds);
        output.WriteInt64((long)Options.RetryDelay.TotalMilliseconds);
        output.WriteInt64((long)Options.RetryDelayMax.TotalMilliseconds);
    });
}
