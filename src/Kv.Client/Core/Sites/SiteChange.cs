namespace Kv.Client.Core;

/// <summary>What becomes of an operation when its client has moved to another site (Site law).</summary>
internal enum SiteChange
{
    /// <summary>It goes on at the old site, where it may have had an effect.</summary>
    Stays = 0,

    /// <summary>What is left of it begins again at the new site.</summary>
    Moves = 1,

    /// <summary>It ends without an effect, and its caller starts again.</summary>
    Ends = 2,
}
