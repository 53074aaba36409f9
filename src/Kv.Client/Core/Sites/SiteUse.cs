namespace Kv.Client.Core;

/// <summary>What a client does with the cluster of one pump.</summary>
internal enum SiteUse
{
    /// <summary>It has no other, so it reads this one also if it is no primary.</summary>
    Only = 0,

    /// <summary>It has not chosen a site yet, and sends nothing but lookups.</summary>
    Undecided = 1,

    /// <summary>It uses it as the primary. Calls that it rejects as none wait for the next primary.</summary>
    Primary = 2,

    /// <summary>It uses another. Only what may have had an effect here goes on.</summary>
    Left = 3,
}
