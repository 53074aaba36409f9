using Kv.Protocol.V1;

namespace Kv.Protocol.Access;

/// <summary>What a set of roles allows. Immutable.</summary>
public sealed class UserRights
{
    private readonly int _granted;
    private readonly GrantedKeys _read;
    private readonly GrantedKeys _write;
    private readonly GrantedKeys _deleteRange;

    public UserRights(IReadOnlyList<AccessRole> roles)
    {
        ILookup<AccessRight, AccessGrant> grants =
            roles.SelectMany(static role => role.Grants).ToLookup(static grant => grant.Right);
        _granted = grants.Sum(static group => 1 << (int)group.Key);
        _read = new GrantedKeys(grants[AccessRight.Read].Concat(grants[AccessRight.Write]));
        _write = new GrantedKeys(grants[AccessRight.Write]);
        _deleteRange = new GrantedKeys(grants[AccessRight.DeleteRange]);
        IsAudited = roles.Any(static role => role.Audit);
    }

    public bool IsAdmin => Has(AccessRight.Admin);

    public bool IsAudited { get; }

    public bool Allows(in Need need) => need.Right switch
    {
        Need.NoRule => false,
        _ when IsAdmin => true,
        AccessRight.Any => _granted != 0,
        AccessRight.Read => _read.Covers(need.Key!, need.End),
        AccessRight.Write => _write.Covers(need.Key!, need.End),
        AccessRight.DeleteRange => _deleteRange.Covers(need.Key!, need.End),
        AccessRight.Monitor => Has(AccessRight.Monitor) || Has(AccessRight.Operate),
        _ => Has(need.Right),
    };

    /// <summary>The first right that the request needs and these roles lack.</summary>
    public Need? FindMissing(Request request)
    {
        for (int i = 0; RequestNeeds.At(request, i) is { } need; i++)
        {
            if (!Allows(need))
            {
                return need;
            }
        }

        if (request.ForLostKeys && !IsAdmin)
        {
            return new Need(AccessRight.Admin);
        }

        return request.FromStandbyService && !Allows(RequestNeeds.WriteAll) ? RequestNeeds.WriteAll : null;
    }

    private bool Has(AccessRight right) => (_granted & (1 << (int)right)) != 0;
}
