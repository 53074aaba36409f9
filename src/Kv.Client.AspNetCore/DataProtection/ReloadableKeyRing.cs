// Owns the key ring that the instance uses. ASP.NET Core's provider cannot be made to reload: it serves an expired key
// ring during the reload, and keeps it if no usable key is left. So a reload replaces the provider with a new one.
using Microsoft.AspNetCore.DataProtection.AuthenticatedEncryption;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace Kv.Client.AspNetCore.DataProtection;

/// <param name="keys">The host's key manager.</param>
/// <param name="repository">Its repository.</param>
/// <param name="newProvider">Creates ASP.NET Core's provider over a key manager.</param>
internal sealed class ReloadableKeyRing(
    IKeyManager keys, IXmlRepository repository, Func<IKeyManager, IKeyRingProvider> newProvider) : IKeyRingProvider
{
    /// <summary>For so long after the start, ASP.NET Core looks for an unknown key in the repository.</summary>
    private static readonly TimeSpan LookUpPeriod = TimeSpan.FromMinutes(2);

    private readonly long _startedAt = TimeProvider.System.GetTimestamp();
    private readonly Lock _reloading = new();
    private volatile IKeyRingProvider _provider = newProvider(new KeyGenerationGuard(keys, repository));

    // Written by any caller.
    private volatile Ring? _lastUsed;

    public IKeyRing GetCurrentKeyRing()
    {
        IKeyRing current = _provider.GetCurrentKeyRing();
        return _lastUsed is { } last && last.Inner == current ? last : _lastUsed = new Ring(current, this);
    }

    /// <summary>
    /// Loads the key ring while callers use the old one. An unreadable repository leaves the old one in use. A key ring
    /// without a usable key does not, since the old one would accept revoked keys.
    /// </summary>
    public IKeyRing Reload()
    {
        lock (_reloading)
        {
            Guid? inUse = _lastUsed?.DefaultKeyId;
            DateTimeOffset now = TimeProvider.System.GetUtcNow();
            var guard = new KeyGenerationGuard(keys, repository)
            {
                KeyToKeep = keys.GetAllKeys()
                    .FirstOrDefault(key => key.KeyId == inUse && !key.IsRevoked && key.ExpirationDate > now),
            };
            IKeyRingProvider next = newProvider(guard);
            try
            {
                IKeyRing loaded = next.GetCurrentKeyRing();
                _lastUsed = new Ring(loaded, this);
                return loaded;
            }
            finally
            {
                guard.KeyToKeep = null;
                _provider = next;
            }
        }
    }

    private IKeyRing? MaybeReloadFor(Guid keyId) =>
        TimeProvider.System.GetElapsedTime(_startedAt) < LookUpPeriod
        && keys.GetAllKeys().Any(key => key.KeyId == keyId) ? Reload() : null;

    /// <summary>Instances that start together each create a key, and a cookie may arrive before the watch.</summary>
    private sealed class Ring(IKeyRing inner, ReloadableKeyRing owner) : IKeyRing
    {
        public IKeyRing Inner => inner;

        public IAuthenticatedEncryptor? DefaultAuthenticatedEncryptor => inner.DefaultAuthenticatedEncryptor;

        public Guid DefaultKeyId => inner.DefaultKeyId;

        public IAuthenticatedEncryptor? GetAuthenticatedEncryptorByKeyId(Guid keyId, out bool isRevoked) =>
            inner.GetAuthenticatedEncryptorByKeyId(keyId, out isRevoked)
            ?? owner.MaybeReloadFor(keyId)?.GetAuthenticatedEncryptorByKeyId(keyId, out isRevoked);
    }
}
