namespace Kv.Client.Core;

/// <summary>What a client does with the cluster of one pump.</summary>
internal enum SiteUse
{
    /// <summary>It uses this one.</summary>
    Chosen = 0,

    /// <summary>It has not chosen a site yet, and sends nothing but lookups.</summary>
    Undecided = 1,

    /// <summary>
    /// It cannot choose, because its seeds lead to clusters that exclude each other. Operations fail.
    /// </summary>
    Conflict = 2,

    /// <summary>It uses another. Only what may have had an effect here goes on.</summary>
    Left = 3,
}
