using Google.Protobuf;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Access;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Administration;

/// <summary>
/// The access policy in the system region. Only a committed policy reaches this store, which spreads it. Changes build
/// on the store's copy, which after a bootstrap or an unsafe recovery is newer than the record (Access law).
/// </summary>
internal sealed class ClusterPolicy(IPlacementState state, RecordWriter records, TimeProvider clock, Func<bool> isOver)
{
    private const int ChangesMax = 1_000;
    private const int SummaryCharsMax = 300;

    private IReadOnlyList<PolicyChange> _changes = [];

    public void Load(AccessRecord record) => (state.Policy, _changes) = (record.Policy, record.Changes);

    public GetPolicyResponse Get(GetPolicyRequest request)
    {
        var shown = new AccessPolicy(state.Policy) { StoreToken = "" };
        shown.Users.SelectMany(static user => user.Tokens).ToList().ForEach(static t => t.Sha256 = ByteString.Empty);
        return new GetPolicyResponse { Policy = shown, Changes = { request.History ? _changes : [] } };
    }

    public void Set(SetPolicyRequest request, string user, string newStoreToken, Action<Answer<SetPolicyResponse>> done)
    {
        AccessPolicy old = state.Policy;
        PolicyChange? change = _changes.FirstOrDefault(one => one.ChangeId == request.ChangeId && one.ChangeId != 0);
        if (change is not null || request.Policy?.Version != old.Version)
        {
            done(new(new SetPolicyResponse { Change = change }));
            return;
        }

        AccessPolicy next = WithHashesOf(old, request.Policy);
        next.StoreToken = request.RotateStoreToken || old.StoreToken.Length == 0 ? newStoreToken : old.StoreToken;
        if ((WhyNot(new Policy(old), next, user) ?? PolicyChecks.WhyInvalid(next)) is { } refusal)
        {
            done(Answer<SetPolicyResponse>.No(refusal));
            return;
        }

        string summary = string.Join("; ", Differences(old, next));
        bool writes = summary.Length > 0 && !request.DryRun;
        change = new PolicyChange
        {
            Version = writes ? ++next.Version : old.Version,
            UnixMs = (ulong)clock.GetUtcNow().ToUnixTimeMilliseconds(),
            User = user,
            Summary = summary.Length > SummaryCharsMax && writes ? summary[..SummaryCharsMax] + "..." : summary,
            ChangeId = request.ChangeId,
        };
        if (!writes)
        {
            done(new(new SetPolicyResponse { Change = change }));
            return;
        }

        var record = new AccessRecord { Policy = next, Changes = { change, _changes.Take(ChangesMax - 1) } };
        records.Write(PlacementRecords.AccessKey, record);
        records.WhenSettled(PlacementRecords.AccessKey, () =>
        {
            // The next driver tells a retry by its id whether the write was committed.
            if (!isOver())
            {
                Load(record);
            }

            done(isOver() ? default : new(new SetPolicyResponse { Change = change }));
        });
    }

    private static string? WhyNot(Policy old, AccessPolicy next, string user) =>
        (old.Mode == AccessMode.On || next.Mode == AccessMode.On) && user != Policy.StoreUser
            && !((old.Mode == AccessMode.On || user != Policy.Anonymous)
                && old.Find(user) is { } known && old.RightsOf(known).IsAdmin)
            ? "mode on needs an administrator's credentials, so that nobody is locked out: give --token-file or --cert"
        : null;

    private static AccessPolicy WithHashesOf(AccessPolicy old, AccessPolicy wanted)
    {
        Dictionary<(string, string), ByteString> hashes = old.Users
            .SelectMany(static user => user.Tokens.Select(token => ((user.Name, token.Id), token.Sha256)))
            .ToDictionary();
        AccessPolicy next = wanted.Clone();
        foreach (AccessUser user in next.Users)
        {
            foreach (AccessToken token in user.Tokens.Where(static token => token.Sha256.IsEmpty))
            {
                token.Sha256 = hashes.GetValueOrDefault((user.Name, token.Id), ByteString.Empty);
            }
        }

        return next;
    }

    private static IEnumerable<string> Differences(AccessPolicy old, AccessPolicy next)
    {
        string[] before = [.. Facts(old)];
        string[] after = [.. Facts(next)];
        return after.Except(before).Select(static fact => "+ " + fact)
            .Concat(before.Except(after).Select(static fact => "- " + fact))
            .Concat(old.Version > 0 && old.StoreToken != next.StoreToken ? ["+ store token"] : [])
            .DefaultIfEmpty(old.Users.ToHashSet().SetEquals(next.Users) && old.Roles.ToHashSet().SetEquals(next.Roles)
                ? ""
                : "details of users or roles");
    }

    private static IEnumerable<string> Facts(AccessPolicy policy) =>
    [
        "mode " + RequestNames.Of(policy.Mode),
        .. policy.Roles.SelectMany(static role => role.Grants
            .Select(static grant => $": {Need.Of(grant)}")
            .Prepend("").Append(role.Audit ? ": audit" : "").Select(fact => $"role {role.Name}{fact}")),
        .. policy.Users.SelectMany(static user => ((string[])
        [
            "", .. user.Roles.Select(static role => ": role " + role),
            .. user.Tokens.Select(static token => ": token " + token.Id),
            .. user.Certificates.Select(static name => ": certificate " + name),
            user is { RequestsPerSecond: 0, BytesPerSecond: 0, Watches: 0 } ? ""
                : $": limits of {user.RequestsPerSecond} requests, {user.BytesPerSecond} bytes, {user.Watches} watches",
        ]).Select(fact => $"user {user.Name}{fact}")),
    ];
}
