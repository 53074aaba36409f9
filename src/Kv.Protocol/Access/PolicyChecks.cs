using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Protocol.Access;

/// <summary>What makes an access policy invalid. Null = nothing.</summary>
public static class PolicyChecks
{
    private const int BytesMax = 1 << 20;
    private const int UsersMax = 2_000;
    private const int GrantsMax = 256;
    private const int RolesPerUserMax = 16;

    public static string? WhyInvalid(AccessPolicy policy)
    {
        if (policy.CalculateSize() > BytesMax || policy.Users.Count > UsersMax)
        {
            return $"a policy has at most 1 MiB and {UsersMax} users";
        }

        string[] names = [.. Policy.BuiltInRoles.Concat(policy.Roles).Select(static role => role.Name)];
        HashSet<string> roles = [.. names];
        AccessToken[] tokens = [.. policy.Users.SelectMany(static user => user.Tokens)];
        return (Enum.IsDefined(policy.Mode) ? null : "the mode is not off, audit or on")
            ?? WhyNotNames("role", names)
            ?? WhyNotNames("user", [.. policy.Users.Select(static user => user.Name)])
            ?? Twice("certificate", policy.Users.SelectMany(static user => user.Certificates))
            ?? (tokens.DistinctBy(static one => one.Sha256).Count() < tokens.Length ? "a token is used twice" : null)
            ?? policy.Roles.Select(WhyInvalid).Concat(policy.Users.Select(user => WhyInvalid(user, roles)))
                .FirstOrDefault(static why => why is not null)
            ?? (policy.Mode != AccessMode.On || HasAdministrator(new Policy(policy)) ? null
                : "mode on needs an administrator with a certificate, or with a token that does not expire");
    }

    private static bool HasAdministrator(Policy policy) => policy.Message.Users.Any(user =>
        (user.Certificates.Count > 0 || user.Tokens.Any(static token => token.ExpiresUnixMs == 0))
        && policy.RolesOf(user).Any(static role => role.Grants.Any(static one => one.Right == AccessRight.Admin)));

    public static string? WhyInvalid(AccessRole role) =>
        role.Grants.Count > GrantsMax ? $"role {role.Name} has more than {GrantsMax} grants"
        : role.Grants.Distinct().Count() < role.Grants.Count ? $"role {role.Name} has a grant twice"
        : role.Grants.Any(static one => one.Right is < AccessRight.Read or > AccessRight.Admin)
            ? $"role {role.Name} has an unknown right"
        : role.Grants.Any(static one => !Need.IsOnKeys(one.Right) && one.StartKey.Length + one.EndKey.Length > 0)
            ? $"role {role.Name}: only read, write and delete-range take a key range"
        : role.Grants.Any(static one => new KeyInterval(one.StartKey, one.EndKey).IsEmpty)
            ? $"role {role.Name} has a range whose end is not after its start"
        : null;

    public static string? WhyInvalid(AccessUser user, HashSet<string> roles) =>
        user.Roles.FirstOrDefault(role => !roles.Contains(role)) is { } role
            ? $"user {user.Name} would have the role '{role}', which does not exist"
        : user.Roles.Count > RolesPerUserMax ? $"user {user.Name} has more than {RolesPerUserMax} roles"
        : user.Roles.Distinct().Count() < user.Roles.Count ? $"user {user.Name} has a role twice"
        : user.Name == Policy.Anonymous && user.Tokens.Count + user.Certificates.Count > 0
            ? "the user anonymous has no credentials"
        : user.Certificates.Any(static name => name.Length is 0 or > 2_048)
            ? $"user {user.Name}: a certificate name has 1 to 2048 characters"
        : user.Tokens.Any(static token => token.Sha256.Length != 32) ? $"a token of user {user.Name} has no SHA-256"
        : WhyNotNames("token", [.. user.Tokens.Select(static token => token.Id)]);

    public static string? WhyNotNames(string kind, string[] names) => names.FirstOrDefault(static name =>
        name.Length is 0 or > 64 || !name.All(static one => char.IsAsciiLetterOrDigit(one) || "._-@".Contains(one)))
        is { } wrong
            ? $"'{wrong}' is no {kind} name: use 1 to 64 ASCII letters, digits and . _ - @"
            : Twice(kind, names);

    private static string? Twice(string kind, IEnumerable<string> names) => names.CountBy(static name => name)
        .Where(static one => one.Value > 1).Select(one => $"the {kind} '{one.Key}' exists already").FirstOrDefault();
}
