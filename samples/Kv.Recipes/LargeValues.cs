using Kv.Client;
using Kv.Client.Queues;

namespace Kv.Recipes;

/// <summary>
/// Values of any size, as streams. An upload writes chunks under a new version, and then points the name to it. A job
/// deletes each version that no name points to, so run a worker of <see cref="CleanupQueue"/> with this handler.
/// </summary>
public sealed class LargeValues(IKvClient kv) : IKvJobHandler
{
    /// <summary>The name of the queue whose jobs delete unused chunks.</summary>
    public const string CleanupQueue = "large/cleanup";

    private const int ChunkBytes = 256 << 10;

    /// <summary>An upload, and the download of a replaced value, must end within this time.</summary>
    private static readonly TimeSpan TransferTime = TimeSpan.FromHours(1);

    private readonly KvQueue _cleanup = new(kv, CleanupQueue);

    /// <summary>Replaces a value atomically.</summary>
    public async Task WriteAsync(string name, Stream source, CancellationToken ct = default)
    {
        var upload = new Version(name, Guid.NewGuid(), Chunks: 0);

        // The job comes first, so that it also cleans up after a crash.
        await kv.TransactAsync(
            tx =>
            {
                tx.Put(UploadKey(upload), "");
                _cleanup.EnqueueJson(tx, upload, TransferTime);
            },
            ct);
        try
        {
            byte[] chunk = new byte[ChunkBytes];
            int length;
            while ((length = await source.ReadAtLeastAsync(chunk, ChunkBytes, throwOnEndOfStream: false, ct)) > 0)
            {
                await kv.TransactAsync(tx => AddChunkAsync(tx, upload, chunk.AsMemory(0, length)), ct);
                upload = upload with { Chunks = upload.Chunks + 1 };
            }

            await kv.TransactAsync(tx => PublishAsync(tx, upload), ct);
        }
        catch (Exception failure) when (failure is not KvException)
        {
            await DeleteIfUnusedAsync(upload, CancellationToken.None);
            throw;
        }
    }

    /// <summary>Copies one whole version of a value, or throws. Returns false if there is no such value.</summary>
    public async Task<bool> ReadAsync(string name, Stream target, CancellationToken ct = default)
    {
        if (await kv.GetJsonAsync<Version>(NameKey(name), ct) is not { } version)
        {
            return false;
        }

        for (int index = 0; index < version.Chunks; index++)
        {
            byte[] chunk = await kv.GetAsync(ChunkKey(version, index), ct)
                ?? throw new IOException($"{name} was replaced or deleted long before this read ended");
            await target.WriteAsync(chunk, ct);
        }

        return true;
    }

    /// <summary>Deletes a value. Reads in progress continue.</summary>
    public Task DeleteAsync(string name, CancellationToken ct = default) =>
        kv.TransactAsync(tx => RetireAsync(tx, name), ct);

    /// <inheritdoc/>
    public Task HandleAsync(KvJob job, CancellationToken cancellationToken) =>
        DeleteIfUnusedAsync(job.ReadJson<Version>(), cancellationToken);

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        var values = new LargeValues(kv);
        using var film = new MemoryStream(new byte[5_000_000]);
        using var copy = new MemoryStream();
        await values.WriteAsync("film", film);
        await values.ReadAsync("film", copy);
        await output.WriteLineAsync($"read {copy.Length} bytes");
    }

    private static byte[] NameKey(string name) => KvTuple.Pack("large", "name", name);

    private static byte[] UploadKey(Version version) => KvTuple.Pack("large", "upload", version.Id);

    private static byte[] ChunkKey(Version version, int index) => KvTuple.Pack("large", "chunk", version.Id, index);

    /// <summary>The cleanup deletes this key first, so that a slow upload cannot write after it.</summary>
    private static async Task RequireOpenAsync(KvTransaction tx, Version upload) =>
        _ = await tx.GetAsync(UploadKey(upload)) ?? throw new IOException($"the upload of {upload.Name} took too long");

    private static async Task AddChunkAsync(KvTransaction tx, Version upload, KvBytes chunk)
    {
        await RequireOpenAsync(tx, upload);
        tx.Put(ChunkKey(upload, upload.Chunks), chunk);
    }

    private async Task PublishAsync(KvTransaction tx, Version upload)
    {
        await RequireOpenAsync(tx, upload);
        await RetireAsync(tx, upload.Name);
        tx.Put(UploadKey(upload), "published");
        tx.PutJson(NameKey(upload.Name), upload);
    }

    private async Task RetireAsync(KvTransaction tx, string name)
    {
        if (await tx.GetJsonAsync<Version>(NameKey(name)) is { } old)
        {
            tx.Delete(NameKey(name));
            _cleanup.EnqueueJson(tx, old with { IsRetired = true }, TransferTime);
        }
    }

    private async Task DeleteIfUnusedAsync(Version version, CancellationToken ct)
    {
        bool isUnused = await kv.TransactAsync(
            async tx =>
            {
                if (!version.IsRetired && await tx.GetTextAsync(UploadKey(version)) == "published")
                {
                    return false;
                }

                tx.Delete(UploadKey(version));
                return true;
            },
            ct);
        if (isUnused)
        {
            KvRange chunks = KvTuple.Range("large", "chunk", version.Id);
            await foreach (KeyValueEntry chunk in kv.ScanAsync(chunks, keysOnly: true, cancellationToken: ct))
            {
                await kv.DeleteAsync(chunk.Key, ct);
            }
        }
    }

    private sealed record Version(string Name, Guid Id, int Chunks, bool IsRetired = false);
}
