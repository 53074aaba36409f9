using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Recovery.Access;

/// <summary>The JSON of users and roles, which policy files and the manifests of backups share.</summary>
internal static partial class PolicyJson
{
    public static string Write(AccessPolicy policy) => JsonSerializer.Serialize(
        new Content(
            policy.Roles.ToDictionary(
                static role => role.Name, static Role? (role) => new([.. role.Grants.Select(Of)], role.Audit)),
            policy.Users.ToDictionary(static user => user.Name, static User? (user) => new(
                [.. user.Roles], [.. user.Certificates], user.RequestsPerSecond, user.BytesPerSecond, user.Watches))),
        new Json(new(Json.Default.Options) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }).Content);

    private static Grant Of(AccessGrant grant) => !Need.IsOnKeys(grant.Right) ? new Grant(Need.NameOf(grant.Right))
        : grant.EndKey.Span.SequenceEqual(KeyOrder.PrefixEnd(grant.StartKey.Span))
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
