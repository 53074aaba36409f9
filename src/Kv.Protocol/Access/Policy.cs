using System.Collections.Concurrent;
using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Protocol.Access;

/// <summary>Who a caller is under one policy. An empty credential means that it is not authenticated.</summary>
public sealed record Identity(Policy Policy, AccessUser User, string Credential = "", long ExpiresUnixMs = 0)
{
    public UserRights Rights { get; } = Policy.RightsOf(User);
}

/// <summary>A valid policy, indexed by credentials. Thread-safe; its message must not be changed.</summary>
public sealed class Policy
{
    public const string Anonymous = "anonymous";

    /// <summary>The holder of the store token. No user can have this name.</summary>
    public const string StoreUser = "(store)";

    private readonly Dictionary<ByteString, (AccessUser User, AccessToken Token)> _tokens = [];
    private readonly Dictionary<string, AccessUser> _certificates = [];
    private readonly ConcurrentDictionary<string, UserRights> _rights = [];
    private readonly Dictionary<string, AccessRole> _roles;
    private readonly AccessUser _anonymous;

    public Policy(AccessPolicy message)
    {
        Message = message;
        _roles = BuiltInRoles.Concat(message.Roles).ToDictionary(static role => role.Name);
        _anonymous = Find(Anonymous) ?? new AccessUser { Name = Anonymous };
        foreach (AccessUser user in message.Users)
        {
            user.Tokens.ToList().ForEach(token => _tokens[token.Sha256] = (user, token));
            user.Certificates.ToList().ForEach(name => _certificates[name] = user);
        }

        if (message.StoreToken.Length > 0)
        {
            AccessToken token = Tokens.Of(Tokens.Hash(message.StoreToken));
            _tokens[token.Sha256] = (new AccessUser { Name = StoreUser, Roles = { "admin" } }, token);
        }
    }

    public static IReadOnlyList<AccessRole> BuiltInRoles { get; } =
    [
        Role("admin", AccessRight.Admin),
        Role("monitor", AccessRight.Monitor),
        Role("backup", AccessRight.Read, AccessRight.View, AccessRight.Monitor),
    ];

    public AccessPolicy Message { get; }

    public AccessMode Mode => IsAlwaysOn ? AccessMode.On : Message.Mode;

    /// <summary>Whether it is enforced whatever its message says, at a store that must never be open.</summary>
    public bool IsAlwaysOn { get; init; }

    public ulong Version => Message.Version;

    public AccessUser? Find(string user) => Message.Users.FirstOrDefault(one => one.Name == user);

    public IReadOnlyList<AccessRole> RolesOf(AccessUser user) => [.. user.Roles.Select(name => _roles[name])];

    public UserRights RightsOf(AccessUser user) =>
        _rights.GetOrAdd(string.Join(',', user.Roles), _ => new UserRights(RolesOf(user)));

    /// <summary>A token wins over a certificate. A wrong token does not even have the rights of anonymous.</summary>
    public Identity Identify(ByteString? tokenHash, IReadOnlyList<string> certificateNames, long unixMs)
    {
        if (tokenHash is null)
        {
            return certificateNames.FirstOrDefault(_certificates.ContainsKey) is { } name
                ? new Identity(this, _certificates[name], "certificate " + name)
                : new Identity(this, _anonymous);
        }

        return _tokens.TryGetValue(tokenHash, out (AccessUser User, AccessToken Token) found)
            && (found.Token.ExpiresUnixMs == 0 || unixMs < found.Token.ExpiresUnixMs)
                ? new Identity(this, found.User, "token " + found.Token.Id, found.Token.ExpiresUnixMs)
                : new Identity(this, new AccessUser { Name = "(unknown)" });
    }

    private static AccessRole Role(string name, params AccessRight[] rights) =>
        new() { Name = name, Grants = { rights.Select(static right => new AccessGrant { Right = right }) } };
}
