namespace Kv.Clicker;

/// <summary>The state of a player.</summary>
[GenerateSerializer]
[Immutable]
public sealed record Score(long Clicks, long Bonuses);
