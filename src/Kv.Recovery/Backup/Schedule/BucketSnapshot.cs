using System.Globalization;
using System.Text.Json;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>A snapshot of restic. It holds one restore point with its base, so that it can be restored alone.</summary>
/// <param name="Id">Restic's id.</param>
/// <param name="UploadTime">When its upload began.</param>
/// <param name="Folders">The names of the backups in it.</param>
/// <param name="Tags">The schedule gives <see cref="Tag"/> and the cluster's id.</param>
internal sealed record BucketSnapshot(
    string Id, DateTimeOffset UploadTime, IReadOnlyList<string> Folders, IReadOnlyList<string> Tags)
{
    public const string Tag = "kvstore";

    /// <summary>In place of <see cref="Tag"/>, on a snapshot of archived steps.</summary>
    public const string StepsTag = "kvstore-steps";

    private const int ClusterIdDigits = 16;
    private const int ShortIdDigits = 8;

    /// <summary>As restic prints it.</summary>
    public string ShortId => Id[..ShortIdDigits];

    /// <summary>The name of its restore point.</summary>
    public string Point => Folders.FirstOrDefault(PointName.IsDifferential) ?? Folders[0];

    /// <summary>0 = it has no such tag.</summary>
    public ulong ClusterId => Tags.Select(ParseClusterId).FirstOrDefault(static id => id != 0);

    /// <summary>Whether it holds a restore point of a known cluster.</summary>
    public bool HasPoint => ClusterId != 0 && Folders.All(static name => PointName.TimeOf(name) is not null);

    /// <summary>Of a snapshot of steps: the service gives three tags, and one with a further tag stays.</summary>
    public bool HasOnlyTagsOfSteps => Tags.Count == 3;

    /// <summary>The output of <c>restic snapshots --json</c>.</summary>
    public static IReadOnlyList<BucketSnapshot> ParseAll(string json)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(json);
            return document.RootElement.ValueKind == JsonValueKind.Null
                ? []
                : [.. document.RootElement.EnumerateArray().Select(Parse).Where(static one => one.Folders.Count > 0)];
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw RecoveryException.Failure($"the output of 'restic snapshots' cannot be read: {e.Message}", e);
        }
    }

    public StoredPoint ToStoredPoint() => new()
    {
        Name = Id,
        Title = $"snapshot {ShortId}",
        ClusterId = ClusterId,
        Time = PointName.TimeOf(Point) ?? UploadTime,
        Exemption = !HasPoint ? "the schedule has not taken it"
            : Tags.Count > 2 ? "somebody has given it a tag of their own"
            : null,
    };

    private static BucketSnapshot Parse(JsonElement snapshot) => new(
        snapshot.GetProperty("id").GetString()!,
        snapshot.GetProperty("time").GetDateTimeOffset(),
        [.. TextsOf(snapshot, "paths").Select(NameOf)],
        [.. TextsOf(snapshot, "tags")]);

    /// <summary>A path has the separators of the system that uploaded it.</summary>
    private static string NameOf(string path) => path[(path.AsSpan().LastIndexOfAny('/', '\\') + 1)..];

    private static IEnumerable<string> TextsOf(JsonElement snapshot, string name) =>
        snapshot.TryGetProperty(name, out JsonElement texts) && texts.ValueKind == JsonValueKind.Array
            ? texts.EnumerateArray().Select(static text => text.GetString()!)
            : [];

    private static ulong ParseClusterId(string tag) =>
        tag.Length == ClusterIdDigits
            && ulong.TryParse(tag, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? id
            : 0;
}
