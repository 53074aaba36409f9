// Owns access control between a primary and its standby: the grant to demote the primary, and what would differ for
// users after a promotion.
using System.Security.Cryptography;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.Access;
using Kv.Protocol.V1;

namespace Kv.Recovery.Standby;

internal sealed class PairAccess(IStandby standby, KvAdmin primary)
{
    private const int UsersMax = 2_000;
    private const int NamedUsersMax = 20;
    private const int AddressesMax = 16;

    /// <summary>The primary's users that could not use the standby after its promotion.</summary>
    public static string[] FindLockedOut(Pairing pairing, AccessPolicy own) =>
        own.Mode == AccessMode.On && pairing.Access is { } access ? [.. access.Users.Except(UsersOf(own))] : [];

    /// <summary>What an operator should put right before a promotion.</summary>
    /// <param name="pairing">Of the standby's role.</param>
    /// <param name="own">The standby's policy.</param>
    public static IEnumerable<string> Warn(Pairing pairing, AccessPolicy own)
    {
        if (pairing is { IsGranted: false } or { Access: { IsClosed: true, AcceptsGrant: false } })
        {
            yield return "the pair has no grant to demote its primary, which would stay writable after a promotion; "
                + "run 'kvctl standby grant' with the primary's administrator";
        }

        if (pairing.Access?.IsClosed == true && own.Mode != AccessMode.On)
        {
            yield return "the primary has access control on, and the standby has not, so anybody can read it";
        }

        if (FindLockedOut(pairing, own) is [_, ..] users)
        {
            string more = users.Length > NamedUsersMax ? $" and {users.Length - NamedUsersMax} more" : "";
            yield return "a promotion would lock out users of the primary that have no roles or no credentials here: "
                + string.Join(", ", users.Take(NamedUsersMax)) + more;
        }
    }

    /// <summary>Lets the pair demote its primary. It can be run again.</summary>
    /// <exception cref="KvAccessDeniedException">The caller is no administrator of the primary.</exception>
    public async Task GrantAsync(StandbyRole role, CancellationToken cancellationToken)
    {
        Pairing pairing = await Pairings.ReadAsync(standby, role, cancellationToken);
        ulong own = await standby.GetClusterIdAsync(cancellationToken);
        ClusterStatusResponse status = await primary.ClusterStatusAsync(cancellationToken);
        role.RequirePrimary(status.ClusterId);
        AccessPolicy policy = await ReadPolicyAsync(cancellationToken);
        string token = pairing.GrantToken;

        // A cluster that never had a user stays without a policy.
        while (policy.Version > 0 && !HasToken(policy, own, token))
        {
            token = Tokens.New();
            await SetTokenAsync(policy, own, token, cancellationToken);
            policy = await ReadPolicyAsync(cancellationToken);
        }

        await Pairings.ChangeAsync(standby, role, Grant, cancellationToken);

        void Grant(Pairing next)
        {
            next.IsGranted = true;
            next.GrantToken = token;
            next.Access = Describe(status, policy, own, token);
        }
    }

    /// <summary>Records the primary's users and addresses at the standby.</summary>
    public async Task ReviewAsync(StandbyRole role, CancellationToken cancellationToken)
    {
        ulong own = await standby.GetClusterIdAsync(cancellationToken);
        ClusterStatusResponse status = await primary.ClusterStatusAsync(cancellationToken);
        role.RequirePrimary(status.ClusterId);
        AccessPolicy policy = await ReadPolicyAsync(cancellationToken);
        await Pairings.ChangeAsync(
            standby, role, next => next.Access = Describe(status, policy, own, next.GrantToken), cancellationToken);
    }

    private static IEnumerable<string> UsersOf(AccessPolicy policy) => policy.Users
        .Where(static user => user.Roles.Count > 0
            && (user.Tokens.Count + user.Certificates.Count > 0 || user.Name == Policy.Anonymous))
        .Select(static user => user.Name);

    private static PrimaryAccess Describe(
        ClusterStatusResponse status, AccessPolicy policy, ulong standbyId, string token) =>
        new()
        {
            Addresses = { status.Stores.Select(static one => one.Store.ClientAddress).Distinct().Take(AddressesMax) },
            IsClosed = policy.Mode == AccessMode.On,
            Users = { UsersOf(policy).Take(UsersMax) },
            AcceptsGrant = HasToken(policy, standbyId, token),
        };

    private static bool HasToken(AccessPolicy policy, ulong standbyId, string token) => policy.Users
        .Where(user => user.Name == DemotionGrants.UserOf(standbyId))
        .Any(user => user.Tokens.Any(one => one.Id == Tokens.Of(Tokens.Hash(token)).Id));

    private async Task<AccessPolicy> ReadPolicyAsync(CancellationToken cancellationToken) =>
        (await primary.GetPolicyAsync(new(), cancellationToken)).Policy;

    /// <summary>It changes nothing if another change of the policy has come first.</summary>
    private async Task SetTokenAsync(
        AccessPolicy policy, ulong standbyId, string token, CancellationToken cancellationToken)
    {
        string name = DemotionGrants.UserOf(standbyId);
        policy.Users.Remove(policy.Users.FirstOrDefault(user => user.Name == name) ?? new AccessUser());
        policy.Users.Add(new AccessUser { Name = name, Tokens = { Tokens.Of(Tokens.Hash(token)) } });
        ulong changeId = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        await primary.SetPolicyAsync(new SetPolicyRequest { Policy = policy, ChangeId = changeId }, cancellationToken);
    }
}
