using System.Buffers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Unicode;
using Kv.Client.Core;
using Microsoft.Extensions.Caching.Distributed;

namespace Kv.Client.Extensions;

/// <summary>
/// Implements <see cref="IDistributedCache"/> on a cluster. An expired entry is never returned, and its key has a TTL.
/// Expiration follows the clocks of the client processes, which should agree. This type is thread-safe.
/// </summary>
/// <remarks>
/// A read or a synchronous call throws a <see cref="KvException"/> after <see cref="KvCacheOptions.FailFastAfter"/>
/// without a response. Until the cluster responds again, all calls but <see cref="RemoveAsync"/> then throw
/// <see cref="KvUnavailableException"/> at once.
/// </remarks>
internal sealed class KvDistributedCache : IDistributedCache
{
    private const int KeyBytesMax = 8 * 1024;

    /// <summary>The longest TTL of a key.</summary>
    private static readonly long TicksMax = TimeSpan.FromDays(36_500).Ticks;

    private readonly IKvClient _client;
    private readonly KvCacheOptions _options;
    private readonly OutageBreaker _breaker;
    private readonly TimeSpan _patience;
    private readonly TimeProvider _clock;

    /// <summary>Creates a cache. It does not dispose the client.</summary>
    /// <param name="client">The client.</param>
    /// <param name="options">The cache options; null = the defaults.</param>
    /// <param name="clock">The clock; only tests replace it.</param>
    public KvDistributedCache(IKvClient client, KvCacheOptions? options = null, TimeProvider? clock = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _options = options ?? new KvCacheOptions();
        ArgumentException.ThrowIfNullOrEmpty(_options.Prefix, "Prefix");
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(_options.DefaultSlidingExpiration, TimeSpan.Zero);
        _breaker = new OutageBreaker(client, "distributed cache", _options.Prefix) { HasIdempotentWrites = true };
        _patience = _options.FailFastAfter ?? _breaker.Patience;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(_patience, TimeSpan.Zero, "FailFastAfter");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(_patience, TimeSpan.FromDays(1), "FailFastAfter");
        _clock = clock ?? TimeProvider.System;
    }

    /// <inheritdoc/>
    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default)
    {
        string row = RowOf(key);
        byte[]? value = null;
        await _breaker.RunBrieflyAsync(
            row, async until => value = await UseAsync(row, until).ConfigureAwait(false), _patience, token)
            .ConfigureAwait(false);
        return value;
    }

    /// <inheritdoc/>
    public async Task SetAsync(
        string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(options);
        string row = RowOf(key);
        await _breaker.RunAsync(row, until => StoreAsync(row, value, options, until), token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task RefreshAsync(string key, CancellationToken token = default) => GetAsync(key, token);

    /// <inheritdoc/>
    public async Task RemoveAsync(string key, CancellationToken token = default) =>
        await _client.DeleteAsync(RowOf(key), token).ConfigureAwait(false);

    /// <summary>Reads an entry, blocking the calling thread. Prefer <see cref="GetAsync"/>.</summary>
    /// <param name="key">The key.</param>
    /// <returns>The value, or null if the entry is missing or has expired.</returns>
    public byte[]? Get(string key)
    {
        string row = RowOf(key);
        byte[]? value = null;
        _breaker.RunBriefly(
            row, async until => value = await UseAsync(row, until).ConfigureAwait(false), _patience, isWrite: false);
        return value;
    }

    /// <summary>Writes an entry, blocking the calling thread. Prefer <see cref="SetAsync"/>.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, which may be empty.</param>
    /// <param name="options">The entry's expiration.</param>
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options)
    {
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(options);
        string row = RowOf(key);
        _breaker.RunBriefly(row, until => StoreAsync(row, value, options, until), _patience, isWrite: true);
    }

    /// <summary>
    /// Restarts an entry's sliding expiration, blocking the calling thread. Prefer <see cref="RefreshAsync"/>.
    /// </summary>
    /// <param name="key">The key.</param>
    public void Refresh(string key) => Get(key);

    /// <summary>Removes an entry, blocking the calling thread. Prefer <see cref="RemoveAsync"/>.</summary>
    /// <param name="key">The key.</param>
    public void Remove(string key) =>
        _breaker.RunBriefly(RowOf(key), until => RemoveAsync(key, until), _patience, isWrite: true);

    /// <summary>A key that is too long, is not valid text, or could be taken for a hashed one is hashed.</summary>
    private string RowOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        string row = _options.Prefix + key;
        Span<byte> bytes = stackalloc byte[KeyBytesMax];
        return !key.StartsWith('\0')
            && Utf8.FromUtf16(row, bytes, out _, out _, replaceInvalidSequences: false) == OperationStatus.Done
            ? row
            : $"{_options.Prefix}\0{Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(key.AsSpan())))}";
    }

    private long NowTicks() => _clock.GetUtcNow().UtcTicks;

    /// <summary>Reads an entry, and restarts its sliding expiration.</summary>
    private async Task<byte[]?> UseAsync(string row, CancellationToken token)
    {
        ValueWithRevision? held = await _client.GetWithRevisionAsync(row, options: null, token).ConfigureAwait(false);
        if (held is not { } found || CacheEntry.Read(found.Value) is not { } entry)
        {
            return null;
        }

        long now = NowTicks();
        var revision = KvExpectation.Revision(found.Revision);
        byte[]? value = entry.IsOver(now) ? null : found.Value[CacheEntry.HeaderBytes..];
        try
        {
            if (value is null)
            {
                await _client.CompareAndDeleteAsync(row, revision, token).ConfigureAwait(false);
            }
            else if (entry.HasToBeRenewed(now))
            {
                // Whoever wrote meanwhile has used it too.
                entry = entry.UsedAt(now);
                await _client.CompareAndPutAsync(row, revision, entry.Write(value), TtlOf(entry, now), token)
                    .ConfigureAwait(false);
            }
        }
        catch (KvException cause) when (OutageBreaker.RejectsOnlyWrites(cause))
        {
            // The entry can still be read, until it expires.
        }

        return value;
    }

    private Task StoreAsync(string row, byte[] value, DistributedCacheEntryOptions options, CancellationToken token)
    {
        long now = NowTicks();
        CacheEntry entry = NewEntry(options, now);
        return entry.IsOver(now)
            ? _client.DeleteAsync(row, token).AsTask()
            : _client.PutAsync(row, entry.Write(value), TtlOf(entry, now), token).AsTask();
    }

    private CacheEntry NewEntry(DistributedCacheEntryOptions options, long now)
    {
        long relative = now + Math.Min(options.AbsoluteExpirationRelativeToNow?.Ticks ?? TicksMax, TicksMax);
        long absolute = options is { AbsoluteExpiration: null, AbsoluteExpirationRelativeToNow: null }
            ? 0
            : Math.Clamp(options.AbsoluteExpiration?.UtcTicks ?? long.MaxValue, 1, relative);
        TimeSpan? sliding = options.SlidingExpiration ?? (absolute == 0 ? _options.DefaultSlidingExpiration : null);
        return new CacheEntry(absolute, Math.Min(sliding?.Ticks ?? 0, TicksMax), 0).UsedAt(now);
    }

    private static PutOptions TtlOf(CacheEntry entry, long now) =>
        new() { TimeToLive = TimeSpan.FromTicks(Math.Min(entry.EndsAtTicks - now, TicksMax)) };
}
