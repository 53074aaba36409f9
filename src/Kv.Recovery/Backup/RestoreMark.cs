using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Kv.Client;
using Kv.Protocol;

namespace Kv.Recovery.Backup;

/// <summary>
/// Stands in a cluster from before the first restored row until all were found to be right, and says how far the
/// restore is. While it is there the cluster is not whole. Its key is no part of any backup.
/// </summary>
internal sealed record RestoreMark
{
    /// <summary>The key that holds it.</summary>
    public const string Key = ReservedKeys.Restore;

    private const string FormatName = "kvctl_restore";

    private const int FormatVersion = 1;

    /// <summary>The backup that is restored.</summary>
    public required Guid Backup { get; init; }

    /// <summary>The time by which it was chosen; null = the user has named it.</summary>
    public DateTimeOffset? At { get; init; }

    /// <inheritdoc cref="BackupManifest.ReplayedPoint"/>
    public Guid? Point { get; init; }

    /// <summary>What the revisions of the cluster were raised to.</summary>
    public required ulong Revision { get; init; }

    /// <summary>A bit for each region of the backup, in its order: whether its rows are written.</summary>
    public required byte[] Written { get; init; }

    /// <summary>Is added to each sequence of the backup.</summary>
    public long SequenceAdvance { get; init; }

    /// <summary>The process that restores now.</summary>
    public Guid Run { get; init; }

    public static bool IsOwn(ReadOnlyMemory<byte> key) => ReservedKeys.IsRestore(key.Span);

    public static RestoreMark New(BackupManifest manifest, ulong revision) => new()
    {
        Backup = manifest.Id,
        Point = manifest.ReplayedPoint,
        Revision = revision,
        Written = new byte[(manifest.Regions.Count + 7) / 8],
    };

    /// <summary>Null when no restore is under way, or left unfinished.</summary>
    public static async ValueTask<RestoreMark?> FindAsync(IKvClient client, CancellationToken cancellationToken) =>
        await client.GetAsync(Key, options: null, cancellationToken) is { } text ? Parse(text) : null;

    /// <exception cref="RecoveryException">The cluster holds a part of a backup.</exception>
    public static async ValueTask RequireNoneAsync(IKvClient client, CancellationToken cancellationToken)
    {
        if (await FindAsync(client, cancellationToken) is { } mark)
        {
            throw RecoveryException.Failure(
                $"the cluster holds only a part of its data: the restore of backup {mark.Backup} is not finished; run "
                    + "'kvctl restore' with the same directory again");
        }
    }

    /// <summary>A resumed restore keeps its advance. To advance further, it writes every region again.</summary>
    public RestoreMark AdvancedBy(long advance) => advance > SequenceAdvance
        ? this with { SequenceAdvance = advance, Written = new byte[Written.Length] }
        : this;

    /// <summary>A step may be replayed from another restore point by now, which has other regions.</summary>
    public RestoreMark For(BackupManifest manifest) => manifest.ReplayedPoint == Point
        ? this
        : New(manifest, Revision) with { At = At, SequenceAdvance = SequenceAdvance };

    public bool IsWritten(int region) => (Written[region / 8] & (1 << (region % 8))) != 0;

    /// <summary>Notes it of a region; not for use by several threads.</summary>
    public void SetWritten(int region, bool isWritten)
    {
        int bit = 1 << (region % 8);
        Written[region / 8] = (byte)(isWritten ? Written[region / 8] | bit : Written[region / 8] & ~bit);
    }

    public byte[] ToBytes()
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            json.WriteStartObject();
            json.WriteNumber(FormatName, FormatVersion);
            json.WriteString("backup", Backup);
            json.WriteString("run", Run);
            json.WriteString("revision", Revision.ToString(CultureInfo.InvariantCulture));
            json.WriteBase64String("written", Written);
            json.WriteNumber("advance", SequenceAdvance);
            if (At is { } at)
            {
                json.WriteString("at", at);
            }

            if (Point is { } point)
            {
                json.WriteString("point", point);
            }

            json.WriteEndObject();
        }

        return text.WrittenSpan.ToArray();
    }

    /// <exception cref="RecoveryException">It is no mark.</exception>
    public static RestoreMark Parse(byte[] text)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(text);
            JsonElement root = document.RootElement;
            return root.GetProperty(FormatName).GetInt32() == FormatVersion
                ? new RestoreMark
                {
                    Backup = root.GetProperty("backup").GetGuid(),
                    At = root.TryGetProperty("at", out JsonElement at) ? at.GetDateTimeOffset() : null,
                    Point = root.TryGetProperty("point", out JsonElement point) ? point.GetGuid() : null,
                    Run = root.GetProperty("run").GetGuid(),
                    Revision = ulong.Parse(
                        root.GetProperty("revision").GetString() ?? "", CultureInfo.InvariantCulture),
                    Written = root.GetProperty("written").GetBytesFromBase64(),
                    SequenceAdvance = root.TryGetProperty("advance", out JsonElement advance) ? advance.GetInt64() : 0,
                }
                : throw new FormatException("another version of kvctl wrote it");
        }
        catch (Exception e) when (
            e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw RecoveryException.Failure(
                $"the reserved key {Key} does not hold the progress of a restore ({e.Message}); if it holds "
                    + "your own data, put that under another key, and delete this one",
                e);
        }
    }
}
