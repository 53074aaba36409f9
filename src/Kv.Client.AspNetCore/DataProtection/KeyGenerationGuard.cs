// Owns when a load of the key ring may generate a key. Each new key makes all instances reload, so a reload that
// generated keys as freely as the daily one does could go on without end.
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace Kv.Client.AspNetCore.DataProtection;

/// <summary>The key manager as ASP.NET Core's key ring provider sees it. Applications use the host's own.</summary>
internal sealed class KeyGenerationGuard(IKeyManager inner, IXmlRepository repository) : IKeyManager
{
    /// <summary>
    /// A usable key that takes the place of a new one; null = none. Instances that cannot decrypt each other's newest
    /// key would otherwise take turns to replace it.
    /// </summary>
    public IKey? KeyToKeep { get; set; }

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate)
    {
        if (KeyToKeep is { } kept)
        {
            return kept;
        }

        DateTimeOffset? revokedUntil = repository.GetAllElements()
            .Where(static one => one.Name == "revocation" && (string?)one.Element("key")?.Attribute("id") == "*")
            .Max(static one => (DateTimeOffset?)one.Element("revocationDate"));
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        return now < revokedUntil
            ? throw new InvalidOperationException(
                $"no Data Protection key can be generated yet: all keys created before {revokedUntil:O} are revoked, "
                    + $"and this instance's clock shows {now:O}; wait, or synchronize the clocks")
            : inner.CreateNewKey(activationDate, expirationDate);
    }

    public IReadOnlyCollection<IKey> GetAllKeys() => inner.GetAllKeys();

    public CancellationToken GetCacheExpirationToken() => inner.GetCacheExpirationToken();

    public void RevokeKey(Guid keyId, string? reason = null) => inner.RevokeKey(keyId, reason);

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null) =>
        inner.RevokeAllKeys(revocationDate, reason);
}
