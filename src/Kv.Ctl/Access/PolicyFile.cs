using System.Text;
using System.Text.Json;
using Kv.Os;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;
using Kv.Recovery.Text;
using static Kv.Recovery.Access.PolicyJson;

namespace Kv.Ctl.Access;

/// <summary>Users and roles as JSON, without tokens and the mode. Keys are written as on the command line.</summary>
internal static class PolicyFile
{
    /// <summary>A backup's manifest is the largest.</summary>
    private const int BytesMax = 64 << 20;

    private static readonly JsonDocumentOptions Lenient =
        new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    public static string Write(AccessPolicy policy) => WriteFile(policy);

    /// <param name="path">A policy file, or a backup's manifest.</param>
    /// <param name="onEmptyBound">Gets each grant of a policy file that has an empty bound or prefix.</param>
    public static AccessPolicy Read(string path, Action<EmptyBoundGrant> onEmptyBound)
    {
        bool isManifest = false;
        try
        {
            byte[] text = Encoding.UTF8.GetBytes(CommonFiles.ReadStrictText(path, BytesMax));
            var root = JsonElement.Parse(text, Lenient);
            isManifest = root.ValueKind == JsonValueKind.Object && root.TryGetProperty("kvstore_backup", out _);
            if (isManifest)
            {
                // It compares the checksum: a corrupt byte must not grant a right.
                ManifestJson.Read(text);
            }

            if (isManifest && !root.TryGetProperty("access", out root))
            {
                throw new FormatException("the backup holds no users");
            }

            // Only the text itself has the lines that an editor shows.
            Content content = Given("$", isManifest
                ? root.Deserialize(Json.Default.Content)
                : JsonSerializer.Deserialize(text, Json.Default.Content));
            AccessPolicy policy = Of(content, isManifest ? null : onEmptyBound);
            return WhyInvalid(policy) is { } why ? throw CtlException.Failure($"{path}: {why}") : policy;
        }
        catch (InvalidDataException e)
        {
            throw CtlException.Usage($"{path} {e.Message}");
        }
        catch (JsonException e)
        {
            string line = isManifest || e.LineNumber is null ? "" : $"line {e.LineNumber + 1}: ";
            throw CtlException.Usage($"{path} is no policy file: {line}{CauseOf(e)}");
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException or NotSupportedException)
        {
            throw CtlException.Usage($"{path} is no policy file: {e.Message}");
        }
    }

    /// <summary>The library names .NET types instead of what the file needs.</summary>
    private static string CauseOf(JsonException error)
    {
        string message = error.Message.Split([" Path: ", " LineNumber: "], StringSplitOptions.None)[0];
        if (message.Contains("could not be mapped", StringComparison.Ordinal))
        {
            return $"{error.Path} is not a known property";
        }

        if (message.Split("missing required properties including: ") is [_, string missing])
        {
            return $"{error.Path} lacks {missing.TrimEnd('.')}";
        }

        if (message.StartsWith("Duplicate", StringComparison.Ordinal))
        {
            return $"{error.Path} is given twice";
        }

        if (error.Path is null)
        {
            return message;
        }

        string needed = error.Path.ToLowerInvariant().Split('.', '[') switch
        {
            { Length: <= 3 } or [.., "grants", _] => "an object",
            [.., "requests_per_second" or "bytes_per_second" or "watches"] => "an integer from 0, without quotes",
            [.., "audit" or "all"] => "true or false",
            [.., "grants" or "roles" or "certificates"] => "an array",
            _ => "a string",
        };
        return $"{error.Path} needs {needed}";
    }

    private static T Given<T>(string place, T? value) => value ?? throw new FormatException($"{place} is null");

    private static AccessPolicy Of(Content content, Action<EmptyBoundGrant>? onEmpty) => new()
    {
        Roles = { content.Roles.Select(role => Of(role.Key, Given($"$.roles.{role.Key}", role.Value), onEmpty)) },
        Users = { content.Users.Select(static user => Of(user.Key, Given($"$.users.{user.Key}", user.Value))) },
    };

    /// <summary>The store checks the same, but cannot name the file.</summary>
    private static string? WhyInvalid(AccessPolicy policy)
    {
        string[] roles = [.. Policy.BuiltInRoles.Concat(policy.Roles).Select(static role => role.Name)];
        HashSet<string> known = [.. roles];
        return PolicyChecks.WhyNotNames("role", roles)
            ?? PolicyChecks.WhyNotNames("user", [.. policy.Users.Select(static user => user.Name)])
            ?? policy.Roles.Select(PolicyChecks.WhyInvalid)
                .Concat(policy.Users.Select(user => PolicyChecks.WhyInvalid(user, known)))
                .FirstOrDefault(static why => why is not null);
    }

    private static AccessRole Of(string name, Role role, Action<EmptyBoundGrant>? onEmpty)
    {
        var result = new AccessRole { Name = name, Audit = role.Audit };
        foreach (Grant? grant in role.Grants)
        {
            string place = $"$.roles.{name}.grants[{result.Grants.Count}]";
            Grant given = Given(place, grant);
            try
            {
                result.Grants.Add(Of(given));
            }
            catch (FormatException e)
            {
                throw new FormatException($"{place}: {e.Message}", e);
            }

            string?[] keys = Need.IsOnKeys(result.Grants[^1].Right) ? [given.Prefix, given.Start, given.End] : [];
            if (keys.OfType<string>().Any(static key => ByteText.Parse(key) is []))
            {
                onEmpty?.Invoke(new EmptyBoundGrant(place, name, result.Grants[^1]));
            }
        }

        return result;
    }

    private static AccessUser Of(string name, User user) => new()
    {
        Name = name,
        Roles = { user.Roles?.Select(role => Given($"a role of $.users.{name}", role)) ?? [] },
        Certificates = { user.Certificates?.Select(one => Given($"a certificate of $.users.{name}", one)) ?? [] },
        RequestsPerSecond = user.RequestsPerSecond,
        BytesPerSecond = user.BytesPerSecond,
        Watches = user.Watches,
    };

    private static AccessGrant Of(Grant grant) =>
        !RoleCommands.Rights.TryGetValue(grant.Right, out AccessRight right)
            ? throw new FormatException($"'{grant.Right}' is not one of {string.Join(", ", RoleCommands.Rights.Keys)}")
        : Need.IsOnKeys(right) && CountForms(grant) != 1
            ? throw new FormatException(
                $"a grant of {grant.Right} needs one of these: a prefix; a start, an end or both; \"all\": true")
        : RoleCommands.GrantOf(right, grant.Prefix is { } prefix
            ? ScanRange.OfPrefix(ByteText.Parse(prefix))
            : new ScanRange(ByteText.Parse(grant.Start ?? ""), ByteText.Parse(grant.End ?? "")));

    private static int CountForms(Grant grant) =>
        (grant.Prefix is null ? 0 : 1) + ((grant.Start ?? grant.End) is null ? 0 : 1) + (grant.All ? 1 : 0);
}

/// <summary>A grant whose range is open because of an empty string, as an unset variable of a template gives.</summary>
internal sealed record EmptyBoundGrant(string Place, string Role, AccessGrant Grant);
