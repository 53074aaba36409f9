namespace Kv.Recipes;

/// <summary>A record with a unique email address.</summary>
public sealed record User(long Id, string Email, string City);
