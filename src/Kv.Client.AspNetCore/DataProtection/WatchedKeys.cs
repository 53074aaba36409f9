using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace Kv.Client.AspNetCore.DataProtection;

/// <summary>ASP.NET Core's key manager, whose cached key ring also expires when another instance changes it.</summary>
internal sealed class WatchedKeys(XmlKeyManager inner) : IDeletableKeyManager, IDisposable
{
    private CancellationTokenSource _unchanged = new();

    public bool CanDeleteKeys => inner.CanDeleteKeys;

    public CancellationToken GetCacheExpirationToken() => Volatile.Read(ref _unchanged).Token;

    public void ExpireCache() => Interlocked.Exchange(ref _unchanged, new CancellationTokenSource()).Cancel();

    public void Dispose() => _unchanged.Dispose();

    public IReadOnlyCollection<IKey> GetAllKeys() => inner.GetAllKeys();

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate)
    {
        IKey key = inner.CreateNewKey(activationDate, expirationDate);
        ExpireCache();
        return key;
    }

    public void RevokeKey(Guid keyId, string? reason = null)
    {
        inner.RevokeKey(keyId, reason);
        ExpireCache();
    }

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null)
    {
        inner.RevokeAllKeys(revocationDate, reason);
        ExpireCache();
    }

    public bool DeleteKeys(Func<IKey, bool> shouldDelete)
    {
        bool areDeleted = inner.DeleteKeys(shouldDelete);
        ExpireCache();
        return areDeleted;
    }
}
