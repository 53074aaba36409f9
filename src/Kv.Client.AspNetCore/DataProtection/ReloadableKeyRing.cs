// Owns the key ring that the instance uses. ASP.NET Core's provider cannot be made to reload: it serves an expired key
// ring during the reload, and keeps it if no usable key is left. So a reload replaces the provider with a new one.
using Kv.Client.Core;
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

    // Written by any caller. Null = no key ring is loaded.
    private volatile Ring? _lastUsed;

    // Why the last load failed. Once the watch runs, only the watch writes it.
    private volatile Exception? _failure;

    /// <summary>Whether the watch runs, and so repeats a load that has failed.</summary>
    public bool IsWatched { get; set; }

    public IKeyRing GetCurrentKeyRing()
    {
        // After an outage the watch loads the key ring. Requests that waited for it would leave the client no thread.
        if (IsWatched && _lastUsed is null && _failure is { } failure && OutageBreaker.IsOutage(failure))
        {
            throw new KvUnavailableException($"the key ring is not loaded yet: {failure.Message}", failure);
        }

        try
        {
            IKeyRing current = _provider.GetCurrentKeyRing();
            return _lastUsed is { } last && last.Inner == current ? last : _lastUsed = new Ring(current, this);
        }
        catch (KvException cause) when (!IsWatched)
        {
            _failure = cause;
            throw;
        }
    }

    /// <summary>For the watch, which calls it again if it throws.</summary>
    public void Reload()
    {
        try
        {
            Load();
            _failure = null;
        }
        catch (Exception cause)
        {
            _failure = cause;
            throw;
        }
    }

    /// <summary>
    /// Loads the key ring while callers use the old one. An unreadable repository leaves the old one in use. A key ring
    /// without a usable key does not, since the old one would accept revoked keys.
    /// </summary>
    private IKeyRing Load()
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
            Ring? loaded = null;
            try
            {
                loaded = new Ring(next.GetCurrentKeyRing(), this);
                return loaded.Inner;
            }
            finally
            {
                guard.KeyToKeep = null;
                _provider = next;
                _lastUsed = loaded;
            }
        }
    }

    private IKeyRing? MaybeReloadFor(Guid keyId) =>
        TimeProvider.System.GetElapsedTime(_startedAt) < LookUpPeriod
        && keys.GetAllKeys().Any(key => key.KeyId == keyId) ? Load() : null;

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
