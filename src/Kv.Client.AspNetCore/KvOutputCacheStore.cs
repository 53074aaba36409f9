// Owns the keys of the output cache. "t/HASH" holds a tag's generation, 16 random bytes. "e/HASH" holds an entry: the
// number of its tags (4 bytes, little-endian), hash and generation of each, then the response. An entry is valid while
// all its generations are current, so evicting a tag is one delete. Both kinds of key expire.
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Kv.Client.Core;
using Microsoft.AspNetCore.OutputCaching;

namespace Kv.Client.AspNetCore;

/// <summary>
/// Stores the output cache of ASP.NET Core in a cluster, shared by all hosts. Safe for use from several threads.
/// While the cluster is unavailable, nothing is found or stored, and an eviction throws.
/// </summary>
internal sealed class KvOutputCacheStore : IOutputCacheStore
{
    internal const string DefaultPrefix = "output-cache/";

    private const int GenerationBytes = 16;
    private const int TagBytes = SHA256.HashSizeInBytes + GenerationBytes;

    /// <summary>A tag lives twice as long as its entries, and a TTL has at most 100 years.</summary>
    private static readonly TimeSpan ValidForMax = TimeSpan.FromDays(50 * 365);

    private readonly IKvClient _client;
    private readonly OutageBreaker _breaker;

    /// <summary>Creates an output cache store. It does not dispose the client.</summary>
    /// <param name="client">The client.</param>
    /// <param name="prefix">The key prefix of the cached responses.</param>
    public KvOutputCacheStore(IKvClient client, string prefix = DefaultPrefix)
    {
        _client = client.WithPrefix(prefix);
        _breaker = new OutageBreaker(_client, "output cache", prefix);
    }

    /// <inheritdoc/>
    public async ValueTask<byte[]?> GetAsync(string key, CancellationToken cancellationToken)
    {
        string stored = EntryKey(key);
        byte[]? response = null;
        await MaybeRunAsync(
            stored, async until => response = await ReadAsync(stored, until).ConfigureAwait(false), cancellationToken)
            .ConfigureAwait(false);
        return response;
    }

    /// <inheritdoc/>
    public ValueTask SetAsync(
        string key, byte[] value, string[]? tags, TimeSpan validFor, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(value);
        string stored = EntryKey(key);
        return MaybeRunAsync(stored, until => WriteAsync(stored, value, tags, validFor, until), cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask EvictByTagAsync(string tag, CancellationToken cancellationToken) =>
        await _client.DeleteAsync(TagKey(HashOf(tag)), cancellationToken).ConfigureAwait(false);

    /// <summary>In an outage, or after a denial, pages are served uncached.</summary>
    private async ValueTask MaybeRunAsync(
        string key, Func<CancellationToken, Task> operation, CancellationToken cancellationToken)
    {
        if (_breaker.IsOpen)
        {
            return;
        }

        try
        {
            await _breaker.RunBrieflyAsync(key, operation, OutageBreaker.FallbackPatience, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (KvAccessDeniedException denial) when (!cancellationToken.IsCancellationRequested)
        {
            _breaker.Open(key, denial);
        }
        catch (KvException cause) when (!cancellationToken.IsCancellationRequested && OutageBreaker.IsOutage(cause))
        {
            // The breaker has noticed it.
        }
        catch (KvException cause) when (OutageBreaker.RejectsOnlyWrites(cause))
        {
            // The page is served uncached, and those that are cached can still be read.
        }
    }

    private async ValueTask<byte[]?> ReadAsync(string key, CancellationToken cancellationToken)
    {
        byte[]? entry = await _client.GetAsync(key, cancellationToken).ConfigureAwait(false);
        if (entry is null || !BinaryPrimitives.TryReadUInt32LittleEndian(entry, out uint count)
            || count > (entry.Length - sizeof(uint)) / TagBytes)
        {
            return null;
        }

        int start = sizeof(uint) + ((int)count * TagBytes);
        byte[][] tags = [.. entry[sizeof(uint)..start].Chunk(TagBytes)];
        IReadOnlyList<ValueWithRevision?> current = count == 0 ? [] : await _client
            .MultiGetAsync([.. tags.Select(static tag => TagKey(tag.AsSpan(..^GenerationBytes)))], cancellationToken)
            .ConfigureAwait(false);
        bool isCurrent = tags.Zip(current).All(static tag =>
            tag.Second is { } held && tag.First.AsSpan(^GenerationBytes).SequenceEqual(held.Value));
        return isCurrent ? entry[start..] : null;
    }

    private async Task WriteAsync(
        string key, byte[] value, string[]? tags, TimeSpan validFor, CancellationToken cancellationToken)
    {
        if (validFor <= TimeSpan.Zero)
        {
            await _client.DeleteAsync(key, cancellationToken).ConfigureAwait(false);
            return;
        }

        validFor = validFor < ValidForMax ? validFor : ValidForMax;
        byte[][] marks = await Task
            .WhenAll((tags ?? []).Distinct().Select(tag => UseTagAsync(HashOf(tag), validFor, cancellationToken)))
            .ConfigureAwait(false);
        byte[] entry = [0, 0, 0, 0, .. marks.SelectMany(static mark => mark), .. value];
        BinaryPrimitives.WriteInt32LittleEndian(entry, marks.Length);
        try
        {
            await _client.PutAsync(key, entry, new PutOptions { TimeToLive = validFor }, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (KvInvalidRequestException tooLarge) when (tooLarge.Argument == "value")
        {
            await _client.DeleteAsync(key, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Keys hold URLs and headers, which may be longer than a key can be.</summary>
    private static byte[] HashOf(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return SHA256.HashData(MemoryMarshal.AsBytes(text.AsSpan()));
    }

    private static string EntryKey(string key) => "e/" + Convert.ToHexStringLower(HashOf(key));

    private static string TagKey(ReadOnlySpan<byte> hash) => "t/" + Convert.ToHexStringLower(hash);

    /// <summary>Makes a tag outlive a new entry, and returns its hash and generation.</summary>
    private async Task<byte[]> UseTagAsync(byte[] hash, TimeSpan validFor, CancellationToken cancellationToken)
    {
        string key = TagKey(hash);
        ValueWithRevision? held = await _client.GetWithRevisionAsync(key, cancellationToken).ConfigureAwait(false);
        if (held is not { } tag)
        {
            byte[] created = RandomNumberGenerator.GetBytes(GenerationBytes);
            ConditionalReceipt receipt = await _client.CompareAndPutAsync(
                key, KvExpectation.Absent, created, new PutOptions { TimeToLive = 2 * validFor }, cancellationToken)
                .ConfigureAwait(false);
            tag = receipt.Current ?? new ValueWithRevision(created, receipt.Revision) { TimeToLive = 2 * validFor };
        }

        if (tag.TimeToLive < validFor)
        {
            await _client.TouchAsync(key, KvExpectation.Revision(tag.Revision), 2 * validFor, cancellationToken)
                .ConfigureAwait(false);
        }

        return [.. hash, .. tag.Value];
    }
}
