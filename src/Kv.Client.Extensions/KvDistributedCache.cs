using System.Buffers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Unicode;
using Kv.Client.Core;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Logging;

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
public sealed class KvDistributedCache : IDistributedCache, IAsyncDisposable, IDisposable
{
    private const int KeyBytesMax = 8 * 1024;

    /// <summary>The longest TTL of a key.</summary>
    private static readonly long TicksMax = TimeSpan.FromDays(36_500).Ticks;

    /// <summary>In place of the time of the last sweep: it found only keys with a TTL, so no other is needed.</summary>
    private static readonly byte[] NothingToSweep = [1];

    private readonly IKvClient _client;
    private readonly KvCacheOptions _options;
    private readonly OutageBreaker _breaker;
    private readonly TimeSpan _patience;
    private readonly TimeProvider _clock;
    private readonly ILogger? _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _sweepLock = new();
    private Task _sweep = Task.CompletedTask;
    private long _sweepDueTicks;
    private int _isDisposed;
    private volatile bool _wroteWithoutTtl;

    /// <summary>Creates a cache. It does not dispose the client.</summary>
    /// <param name="client">The client.</param>
    /// <param name="options">The cache options; null = the defaults.</param>
    /// <param name="clock">The clock; only tests replace it.</param>
    /// <param name="loggers">Receives the log; null = no log.</param>
    public KvDistributedCache(
        IKvClient client, KvCacheOptions? options = null, TimeProvider? clock = null, ILoggerFactory? loggers = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _options = options ?? new KvCacheOptions();
        ArgumentException.ThrowIfNullOrEmpty(_options.Prefix, "Prefix");
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(_options.DefaultSlidingExpiration, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(_options.SweepInterval, TimeSpan.Zero);
        _breaker = new OutageBreaker(client, "distributed cache", _options.Prefix) { HasIdempotentWrites = true };
        _patience = _options.FailFastAfter ?? _breaker.Patience;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(_patience, TimeSpan.Zero, "FailFastAfter");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(_patience, TimeSpan.FromDays(1), "FailFastAfter");
        _clock = clock ?? TimeProvider.System;
        _log = loggers?.CreateLogger("Kv.Client.Cache");
    }

    /// <summary>When the sweep of all processes ran last, as ticks; it sorts before every entry.</summary>
    private string SweptKey => _options.Prefix + "\0swept";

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

    /// <summary>
    /// Deletes all expired entries now. Only entries without a TTL need this: those that version 0.2.0 wrote, or that
    /// are in a cluster of 0.1.0. While there are any, the cache sweeps every
    /// <see cref="KvCacheOptions.SweepInterval"/>.
    /// </summary>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The number of deleted entries.</returns>
    public async Task<int> SweepAsync(CancellationToken cancellationToken = default) =>
        (await SweepAllAsync(cancellationToken).ConfigureAwait(false)).Deleted;

    /// <summary>Stops a running sweep and waits for it. The client stays open.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1)
        {
            return;
        }

        await _stop.CancelAsync().ConfigureAwait(false);
        Task sweep;
        lock (_sweepLock)
        {
            sweep = _sweep;
        }

        await sweep.ConfigureAwait(false);
        _stop.Dispose();
    }

    /// <summary>Stops a running sweep without waiting for it. The client stays open.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _stop.Cancel();
        }
    }

    /// <summary>A key that is too long, is not valid text, or could be taken for the sweep's own is hashed.</summary>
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
        MaybeSweep();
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
                await WriteAsync(
                    entry.UsedAt(now), value, now,
                    (bytes, ttl) => _client.CompareAndPutAsync(row, revision, bytes, ttl, token))
                    .ConfigureAwait(false);
            }
        }
        catch (KvReadOnlyException)
        {
            // The entry can still be read, until it expires.
        }

        return value;
    }

    private Task StoreAsync(string row, byte[] value, DistributedCacheEntryOptions options, CancellationToken token)
    {
        MaybeSweep();
        long now = NowTicks();
        CacheEntry entry = NewEntry(options, now);
        return entry.IsOver(now)
            ? _client.DeleteAsync(row, token).AsTask()
            : WriteAsync(entry, value, now, (bytes, ttl) => _client.PutAsync(row, bytes, ttl, token));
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

    private async Task WriteAsync<T>(
        CacheEntry entry, byte[] value, long now, Func<byte[], PutOptions, ValueTask<T>> put)
    {
        byte[] bytes = entry.Write(value);
        try
        {
            var ttl = TimeSpan.FromTicks(Math.Min(entry.EndsAtTicks - now, TicksMax));
            await put(bytes, new PutOptions { TimeToLive = ttl }).ConfigureAwait(false);
        }
        catch (Exception noTtl)
            when (noTtl is NotSupportedException or KvInvalidRequestException { Argument: "mutations" })
        {
            _wroteWithoutTtl = true;
            await put(bytes, PutOptions.Default).ConfigureAwait(false);
        }
    }

    private async Task<(int Deleted, bool IsNeededAgain)> SweepAllAsync(CancellationToken cancellationToken)
    {
        (int deleted, bool isNeededAgain) = (0, false);
        await foreach (KeyValueEntry row in
            _client.ScanPrefixAsync(_options.Prefix, cancellationToken).ConfigureAwait(false))
        {
            if (CacheEntry.Read(row.Value.Span) is not { } entry)
            {
                continue;
            }

            bool isDeleted = entry.IsOver(NowTicks()) && (await _client.CompareAndDeleteAsync(
                row.Key, KvExpectation.Revision(row.Revision), cancellationToken).ConfigureAwait(false)).Applied;
            deleted += isDeleted ? 1 : 0;
            isNeededAgain |= !isDeleted && row.TimeToLive is null;
        }

        return (deleted, isNeededAgain);
    }

    /// <summary>Begins a sweep when one is due here and none has run elsewhere.</summary>
    private void MaybeSweep()
    {
        long now = NowTicks();
        lock (_sweepLock)
        {
            if (now < _sweepDueTicks || !_sweep.IsCompleted || Volatile.Read(ref _isDisposed) == 1)
            {
                return;
            }

            // The first one comes an interval after the start: many processes may be starting now.
            bool isFirst = _sweepDueTicks == 0;
            _sweepDueTicks = now + _options.SweepInterval.Ticks;
            if (!isFirst)
            {
                _sweep = SweepInTurnAsync(now);
            }
        }
    }

    private async Task SweepInTurnAsync(long now)
    {
        try
        {
            bool isMine = false;
            await _client.UpdateAsync(
                SweptKey,
                held =>
                {
                    isMine = held is { Length: sizeof(long) }
                        ? BitConverter.ToInt64(held) + _options.SweepInterval.Ticks <= now
                        : _wroteWithoutTtl || !NothingToSweep.SequenceEqual(held ?? []);
                    return isMine ? BitConverter.GetBytes(now) : held;
                },
                _stop.Token).ConfigureAwait(false);
            if (isMine)
            {
                _wroteWithoutTtl = false;
                (int count, bool isNeededAgain) = await SweepAllAsync(_stop.Token).ConfigureAwait(false);
                if (!isNeededAgain)
                {
                    await _client.PutAsync(SweptKey, NothingToSweep, _stop.Token).ConfigureAwait(false);
                }

                _log?.LogDebug("deleted {Count} expired entries below {Prefix}", count, _options.Prefix);
            }
        }
        catch (Exception e) when (e is KvException or OperationCanceledException)
        {
            // The next one deletes what this one has left.
            _log?.LogDebug("the sweep of {Prefix} ended early: {Reason}", _options.Prefix, e.Message);
        }
    }
}
