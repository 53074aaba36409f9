using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Os;
using Kv.Protocol;
using Kv.Protocol.Access;
using Kv.Store.Access;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Access;

/// <summary>The audit log, as JSON lines. <see cref="Add"/> never waits for the disk. Thread-safe.</summary>
internal sealed class AuditLog(string path, TimeProvider clock, ILogger log, long fileBytesMax = 16 << 20)
{
    /// <summary>Administration has as much room again, so that no flood of requests displaces it.</summary>
    private const int WaitingMax = 10_000;

    private const int RepeatKindsMax = 100;
    private const int OldFiles = 4;
    private const long Idle = long.MinValue;

    private static readonly TimeSpan WriteTimeMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RepeatWindow = TimeSpan.FromSeconds(10);
    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly Lock _lock = new();
    private readonly Dictionary<(string, string, AuditOutcome, string), (AuditEvent Last, int Count)> _repeats = [];
    private List<(DateTimeOffset At, AuditEvent Event, int Count)> _waiting = [];
    private long _windowBegan = clock.GetTimestamp();
    private long _dropped;
    private bool _isWritable;
    private volatile string? _failure;
    private long _writeBegan = Idle;

    /// <summary>Why the last write failed; null = it did not. Each flush tries again.</summary>
    public string? Failure =>
        Volatile.Read(ref _writeBegan) is not Idle and long began && clock.GetElapsedTime(began) >= WriteTimeMax
            ? $"a write to {path} has not ended for {WriteTimeMax.TotalSeconds} s"
            : _failure;

    public void Add(AuditEvent one)
    {
        lock (_lock)
        {
            if (one.Outcome is AuditOutcome.Denied or AuditOutcome.WouldDeny or AuditOutcome.Limited && IsRepeat(one))
            {
                return;
            }

            if (_waiting.Count < (one.Detail is null ? WaitingMax : 2 * WaitingMax))
            {
                _waiting.Add((clock.GetUtcNow(), one with { Need = one.Need.Shortened() }, 1));
            }
            else
            {
                _dropped++;
            }
        }
    }

    /// <summary>Writes what waits; the first call opens the file in any case. One thread at a time.</summary>
    public void Flush(bool isLast)
    {
        List<(DateTimeOffset At, AuditEvent Event, int Count)> lines;
        long dropped;
        lock (_lock)
        {
            (lines, dropped, _waiting, _dropped) = (_waiting, _dropped, [], 0);
            if (isLast || clock.GetElapsedTime(_windowBegan) >= RepeatWindow)
            {
                lines.AddRange(_repeats.Values.Where(static one => one.Count > 0)
                    .Select(one => (clock.GetUtcNow(), one.Last, one.Count)));
                _repeats.Clear();
                _windowBegan = clock.GetTimestamp();
            }
        }

        try
        {
            if (lines.Count + dropped > 0 || !_isWritable)
            {
                Volatile.Write(ref _writeBegan, clock.GetTimestamp());
                Append(lines, dropped);
                _isWritable = true;
                _failure = null;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            LogLevel level = _failure is null ? LogLevel.Error : LogLevel.Debug;
            log.Log(level, "the audit log cannot be written: {Why}", e.Message);
            _failure = e.Message;
            lock (_lock)
            {
                _dropped += dropped + lines.Count;
            }
        }
        finally
        {
            Volatile.Write(ref _writeBegan, Idle);
        }
    }

    private static void Write(Stream file, DateTimeOffset at, long count, params (string Name, string? Text)[] fields)
    {
        var line = new System.Buffers.ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(line, Json))
        {
            json.WriteStartObject();
            json.WriteString("time", at.UtcDateTime);
            foreach ((string name, string? text) in fields.Where(static field => field.Text is not null))
            {
                json.WriteString(name, text);
            }

            json.WriteNumber("count", count);
            json.WriteEndObject();
        }

        file.Write([.. line.WrittenSpan, (byte)'\n']);
    }

    /// <summary>Keys count as alike up to their first slash; of too many kinds, all do.</summary>
    private bool IsRepeat(AuditEvent one)
    {
        string place = _repeats.Count >= RepeatKindsMax ? ""
            : one.Address[..Math.Max(0, one.Address.LastIndexOf(':'))] + " "
                + (one.Need.Key is { } key ? Need.TextOf(key).Split('/')[0] : "");
        (string, string, AuditOutcome, string) kind = (one.Who.User.Name, one.Call, one.Outcome, place);
        bool isRepeat = _repeats.TryGetValue(kind, out (AuditEvent, int Count) known);
        _repeats[kind] = (one with { Need = one.Need.Shortened() }, isRepeat ? known.Count + 1 : 0);
        return isRepeat;
    }

    private void Append(List<(DateTimeOffset At, AuditEvent Event, int Count)> lines, long dropped)
    {
        bool isFull = new FileInfo(path) is { Exists: true } info && info.Length >= fileBytesMax;
        for (int i = OldFiles; isFull && i > 0; i--)
        {
            if ((i == 1 ? path : $"{path}.{i - 1}") is var newer && File.Exists(newer))
            {
                ThisSystem.Files.Replace(newer, $"{path}.{i}");
            }
        }

        using FileStream file = ThisSystem.Files.OpenPrivate(path, FileMode.Append);
        foreach ((DateTimeOffset at, AuditEvent one, int count) in lines)
        {
            Write(
                file, at, count, ("user", one.Who.User.Name), ("credential", one.Who.Credential),
                ("address", one.Address), ("call", one.Call), ("outcome", RequestNames.Of(one.Outcome)),
                ("right", Need.NameOf(one.Need.Right)), ("key", one.Need.Key is { } key ? Need.TextOf(key) : null),
                ("end", one.Need.End is { } end ? Need.TextOf(end) : null), ("detail", one.Detail),
                ("policy", $"{one.Who.Policy.Version}"));
        }

        if (dropped > 0)
        {
            Write(file, clock.GetUtcNow(), dropped, ("outcome", "dropped"));
        }
    }
}
