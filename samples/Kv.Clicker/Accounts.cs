using Kv.Client;
using Microsoft.AspNetCore.Identity;

namespace Kv.Clicker;

/// <summary>The users' password hashes, as plain keys.</summary>
public sealed class Accounts(IKvClient kv)
{
    private readonly PasswordHasher<string> _hasher = new();

    /// <summary>The first sign-in with a name creates its account.</summary>
    public async Task<bool> CheckAsync(string name, string password)
    {
        string key = $"users/{name}";
        if (await kv.GetTextAsync(key) is { } hash)
        {
            return _hasher.VerifyHashedPassword(name, hash, password) != PasswordVerificationResult.Failed;
        }

        return (await kv.PutIfAbsentAsync(key, _hasher.HashPassword(name, password))).Applied;
    }
}
