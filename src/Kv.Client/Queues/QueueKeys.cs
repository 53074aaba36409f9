// Owns the keys of a queue, which all clients share (docs/internals/queues.md).
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Kv.Client.Core;
using Kv.Client.Hosting;

namespace Kv.Client.Queues;

/// <summary>The parts of a job's key.</summary>
/// <param name="Lane">The lanes of ready jobs come first, then those of delayed ones.</param>
/// <param name="DueMs">The Unix time from which the job may run; 0 = at once.</param>
/// <param name="Id">Null = the key is in a lane, but is not the key of a job.</param>
internal readonly record struct JobKey(int Lane, long DueMs, string? Id);

internal sealed partial class QueueKeys(string name)
{
    public const int LaneCount = 2 * LanesPerKind;

    private const int LanesPerKind = 32;
    private const int TimeDigits = 12;
    private const int NameBytesMax = 256;

    private readonly string _prefix = TextBytes.Of(name, nameof(name)).Length is > 0 and <= NameBytesMax
        && !name.Contains('#')
            ? name + Protocol.JobFormat.Mark
            : throw new KvInvalidRequestException(
                nameof(name), $"a queue's name has 1 to {NameBytesMax} bytes, and no #");

    private readonly int _prefixBytes = TextBytes.Of(name + Protocol.JobFormat.Mark, nameof(name)).Length;

    public KvRange All => KvRange.Prefix(_prefix);

    public KvRange ReadyJobs => KvRange.Prefix(_prefix + "ready/");

    public KvRange DelayedJobs => KvRange.Prefix(_prefix + "delayed/");

    public KvRange DeadLetters => KvRange.Prefix(Dead(""));

    public static string NewId(DateTimeOffset now) =>
        $"{MsOf(now):x12}{ClientSeed.NextUInt64():x16}{(ushort)ClientSeed.NextUInt64():x4}";

    /// <summary>The Unix time from which a job may run.</summary>
    public static long ReadyMsOf(string id, long dueMs) => dueMs > 0 ? dueMs : Convert.ToInt64(id[..TimeDigits], 16);

    /// <summary>How long a job has been ready to run.</summary>
    public static TimeSpan AgeOf(string id, long dueMs, long nowMs) =>
        TimeSpan.FromMilliseconds(Math.Max(0, nowMs - ReadyMsOf(id, dueMs)));

    public static bool IsId(string text) => text.Length == 32 && text.All(char.IsAsciiHexDigitLower);

    public KvRange Lane(int lane) => KvRange.Prefix(LanePrefix(lane));

    public KvRange DelayedLaneOf(string id) => Lane(LanesPerKind + LaneOf(id));

    public string Ready(string id) => LanePrefix(LaneOf(id)) + id;

    public string Delayed(string id, DateTimeOffset due) =>
        $"{LanePrefix(LanesPerKind + LaneOf(id))}{MsOf(due.AddTicks(TimeSpan.TicksPerMillisecond - 1)):x12}/{id}";

    /// <exception cref="KvInvalidRequestException">The delay is over its limit.</exception>
    public string OfNewJob(string id, DateTimeOffset now, TimeSpan delay) =>
        delay > KvQueue.DelayMax ? throw new KvInvalidRequestException(
            nameof(delay), $"delay: {delay}, must be at most {KvQueue.DelayMax.Days} days")
        : delay > TimeSpan.Zero ? Delayed(id, now + delay)
        : Ready(id);

    public string Dead(string id) => $"{_prefix}dead/{id}";

    /// <summary>Null = the key is in no lane.</summary>
    public JobKey? Parse(ReadOnlySpan<byte> key)
    {
        Match match = InLane().Match(Encoding.UTF8.GetString(key[_prefixBytes..]));
        if (!match.Success)
        {
            return null;
        }

        bool isDelayed = match.Groups["delayed"].Success;
        Group due = match.Groups["due"];
        Group id = match.Groups["id"];
        int lane = int.Parse(match.Groups["lane"].ValueSpan, CultureInfo.InvariantCulture);
        return new JobKey(
            isDelayed ? LanesPerKind + lane : lane,
            isDelayed && due.Success ? Convert.ToInt64(due.Value, 16) : 0,
            id.Success && isDelayed == due.Success ? id.Value : null);
    }

    private static long MsOf(DateTimeOffset time) => Math.Max(0, time.ToUnixTimeMilliseconds());

    private static int LaneOf(string id) => Convert.ToInt32(id[^2..], 16) % LanesPerKind;

    [GeneratedRegex(
        @"^(ready|(?<delayed>delayed))/(?<lane>[0-2][0-9]|3[01])/(((?<due>[0-9a-f]{12})/)?(?<id>[0-9a-f]{32})\z)?",
        RegexOptions.ExplicitCapture)]
    private static partial Regex InLane();

    private string LanePrefix(int lane) =>
        $"{_prefix}{(lane < LanesPerKind ? "ready" : "delayed")}/{lane % LanesPerKind:d2}/";
}
