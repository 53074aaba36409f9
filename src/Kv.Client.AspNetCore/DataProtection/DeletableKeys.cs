using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace Kv.Client.AspNetCore.DataProtection;

/// <summary>ASP.NET Core's key manager, which can delete keys but does not declare the interface for it.</summary>
internal sealed class DeletableKeys(XmlKeyManager inner) : IDeletableKeyManager
{
    public bool CanDeleteKeys => inner.CanDeleteKeys;

    public CancellationToken GetCacheExpirationToken() => inner.GetCacheExpirationToken();

    public IReadOnlyCollection<IKey> GetAllKeys() => inner.GetAllKeys();

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate) =>
        inner.CreateNewKey(activationDate, expirationDate);

    public void RevokeKey(Guid keyId, string? reason = null) => inner.RevokeKey(keyId, reason);

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null) =>
        inner.RevokeAllKeys(revocationDate, reason);

    public bool DeleteKeys(Func<IKey, bool> shouldDelete) => inner.DeleteKeys(shouldDelete);
}
