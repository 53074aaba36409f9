using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Kv.Ctl.Data;
using Kv.Ctl.Text;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Ctl.Access;

/// <summary>Users and roles as JSON, without tokens and the mode. Keys are written as on the command line.</summary>
internal static partial class PolicyFile
{
    /// <summary>A backup's manifest is the largest.</summary>
    private const int BytesMax = 64 << 20;

    private static readonly JsonDocumentOptions Lenient =
        new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    public static string Write(AccessPolicy policy) => JsonSerializer.Serialize(
        new Content(
            policy.Roles.ToDictionary(
                static role => role.Name, static Role? (role) => new([.. role.Grants.Select(Of)], role.Audit)),
            policy.Users.ToDictionary(static user => user.Name, static User? (user) => new(
                [.. user.Roles], [.. user.Certificates], user.RequestsPerSecond, user.BytesPerSecond, user.Watches))),
        new Json(new(Json.Default.Options) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }).Content);

    public static AccessPolicy Read(string path)
    {
        try
        {
            var root = JsonElement.Parse(TextFile.ReadAll(path, BytesMax), Lenient);
            if (root.ValueKind == JsonValueKind.Object && root.TryGetProperty("kvstore_backup", out _)
                && !root.TryGetProperty("access", out root))
            {
                throw new FormatException("the backup holds no users");
            }

            Content content = Given(root.Deserialize(Json.Default.Content));
            return new AccessPolicy
            {
                Roles = { content.Roles.Select(static one => Of(one.Key, Given(one.Value))) },
                Users = { content.Users.Select(static one => Of(one.Key, Given(one.Value))) },
            };
        }
        catch (Exception e) when (
            e is JsonException or FormatException or InvalidDataException or InvalidOperationException)
        {
            string why = e.Message.Replace($"{typeof(PolicyFile)}+", "", StringComparison.Ordinal);
            throw CtlException.Usage($"{path} is no policy file: {why}");
        }
    }

    private static T Given<T>(T? value) => value ?? throw new FormatException("null stands where a value is needed");

    private static AccessRole Of(string name, Role role) =>
        new() { Name = name, Audit = role.Audit, Grants = { role.Grants.Select(static one => Of(Given(one))) } };

    private static AccessUser Of(string name, User user) => new()
    {
        Name = name,
        Roles = { user.Roles?.Select(Given) ?? [] },
        Certificates = { user.Certificates?.Select(Given) ?? [] },
        RequestsPerSecond = user.RequestsPerSecond,
        BytesPerSecond = user.BytesPerSecond,
        Watches = user.Watches,
    };

    private static AccessGrant Of(Grant grant) =>
        !RoleCommands.Rights.TryGetValue(grant.Right, out AccessRight right)
            ? throw new FormatException($"'{grant.Right}' is not one of {string.Join(", ", RoleCommands.Rights.Keys)}")
        : Need.IsOnKeys(right) && grant.Prefix is null == (grant.Start ?? grant.End) is null
            ? throw new FormatException($"a grant of {grant.Right} needs either a prefix, or a start and an end")
        : RoleCommands.GrantOf(right, grant.Prefix is { } prefix
            ? ScanRange.OfPrefix(ByteText.Parse(prefix))
            : new ScanRange(ByteText.Parse(grant.Start ?? ""), ByteText.Parse(grant.End ?? "")));

    private static Grant Of(AccessGrant grant) => !Need.IsOnKeys(grant.Right) ? new Grant(Need.NameOf(grant.Right))
        : grant.Equals(RoleCommands.GrantOf(grant.Right, ScanRange.OfPrefix(grant.StartKey.ToByteArray())))
            ? new Grant(Need.NameOf(grant.Right), Text(grant.StartKey))
        : new Grant(Need.NameOf(grant.Right), Prefix: null, Text(grant.StartKey), Text(grant.EndKey));

    private static string Text(ByteString key) => key.IsEmpty ? "" : ByteText.Format(key.Span, TextCarrier.Json);

    internal sealed record Content(Dictionary<string, Role?> Roles, Dictionary<string, User?> Users);

    internal sealed record Role(Grant?[] Grants, bool Audit = false);

    internal sealed record Grant(string Right, string? Prefix = null, string? Start = null, string? End = null);

    internal sealed record User(
        string[]? Roles = null, string[]? Certificates = null, ulong RequestsPerSecond = 0, ulong BytesPerSecond = 0,
        uint Watches = 0);

    [JsonSourceGenerationOptions(
        WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
        PropertyNameCaseInsensitive = true, AllowDuplicateProperties = false, AllowTrailingCommas = true,
        ReadCommentHandling = JsonCommentHandling.Skip, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
    [JsonSerializable(typeof(Content))]
    internal sealed partial class Json : JsonSerializerContext;
}
