using System.Diagnostics.CodeAnalysis;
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
    /// <summary>For a policy file, which leaves an open side out, and names all keys.</summary>
    public static string WriteFile(AccessPolicy policy) => Write(policy, static grant => grant switch
    {
        { Prefix: "" } => new Grant(grant.Right, All: true),
        { Start: "" } => new Grant(grant.Right, End: grant.End!),
        { End: "" } => new Grant(grant.Right, Start: grant.Start!),
        _ => grant,
    });

    /// <summary>For a backup's manifest, in which an empty bound or prefix is open.</summary>
    public static string WriteManifest(AccessPolicy policy) => Write(policy, static grant => grant);

    private static string Write(AccessPolicy policy, Func<Grant, Grant> spell) => JsonSerializer.Serialize(
        new Content(
            policy.Roles.ToDictionary(
                static role => role.Name, Role? (role) => new([.. role.Grants.Select(Of).Select(spell)], role.Audit)),
            policy.Users.ToDictionary(static user => user.Name, static User? (user) => new(
                [.. user.Roles], [.. user.Certificates], user.RequestsPerSecond, user.BytesPerSecond, user.Watches))),
        new Json(new(Json.Default.Options) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }).Content);

    private static Grant Of(AccessGrant grant) => !Need.IsOnKeys(grant.Right) ? new Grant(Need.NameOf(grant.Right))
        : grant.EndKey.Span.SequenceEqual(KeyOrder.PrefixEnd(grant.StartKey.Span))
            ? new Grant(Need.NameOf(grant.Right), Text(grant.StartKey))
        : new Grant(Need.NameOf(grant.Right), Start: Text(grant.StartKey), End: Text(grant.EndKey));

    private static string Text(ByteString key) => key.IsEmpty ? "" : ByteText.Format(key.Span, TextCarrier.Json);

    internal sealed record Content(Dictionary<string, Role?> Roles, Dictionary<string, User?> Users);

    internal sealed record Role(Grant?[] Grants, bool Audit = false);

    internal sealed record Grant(
        string Right, [DisallowNull] string? Prefix = null!, [DisallowNull] string? Start = null!,
        [DisallowNull] string? End = null!, bool All = false);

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
