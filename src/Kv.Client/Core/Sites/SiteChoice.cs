namespace Kv.Client.Core;

/// <summary>The cluster that a client uses.</summary>
/// <param name="ClusterId">Of that cluster.</param>
/// <param name="HasAllSeeds">The client was given no other, so it uses this one also if it is no primary.</param>
internal readonly record struct SiteChoice(ulong ClusterId, bool HasAllSeeds);
