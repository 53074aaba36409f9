using Kv.Engine.RocksDb;
using Kv.Protocol.Commands;
using Kv.Store;

namespace Kv.Server.Options;

/// <summary>The memory that the process may use, and the sizes of the buffers and caches that follow from it.</summary>
internal sealed record MemoryBudget(long Bytes)
{
    public const long BytesMin = 512 * Mebi;

    private const long Kibi = 1L << 10;
    private const long Mebi = 1L << 20;

    /// <summary>Program code, thread stacks, and RocksDB's compactions.</summary>
    private const long NativeBytes = 176 * Mebi;

    private const long BytesPerRoutedWatch = 4 * Mebi;

    /// <summary>.NET gives its heap this share of a container's limit.</summary>
    private const double HeapShareMax = 0.75;

    public static MemoryBudget Unlimited { get; } = new(1L << 50);

    /// <summary>On the client port.</summary>
    public int ConnectionsMax => (int)Math.Min(Bytes / (512 * Kibi), int.MaxValue);

    /// <summary>The HTTP/2 flow-control window of a client's call.</summary>
    public int StreamWindowBytes => (int)Math.Clamp(Bytes / 4_096, 128 * Kibi, 4 * Mebi);

    /// <summary>What a client's connection receives before it is parsed.</summary>
    public int ReadAheadBytes => (int)Math.Clamp(Bytes / 131_072, 8 * Kibi, 128 * Kibi);

    /// <summary>RocksDB's memtables.</summary>
    public long WriteBufferBytes => Math.Min((Bytes / 16) + EngineExtraBytes, 192 * Mebi);

    /// <summary>
    /// The heap needs no larger share than it has of the smallest budget, so memtables and block cache each get a sixth
    /// of what a limit has beyond that. Without a limit, other processes and the page cache share the machine.
    /// </summary>
    private long EngineExtraBytes => IsLimited ? Math.Max(0, Bytes - BytesMin) / 6 : 0;

    private bool IsLimited => Bytes < MachineLimits.MachineBytes;

    /// <summary>Sizes for the budget of this process. Settings named in <paramref name="given"/> are kept.</summary>
    public static ServerOptions Fit(ServerOptions options, IReadOnlySet<string> given)
    {
        long bytes = options.MemoryBytesMax > 0 ? options.MemoryBytesMax : Available();
        StoreOptions store = options.Store;
        long proposals = Math.Max(EntryCodec.WriteBytesMax(store.Limits), bytes / 32);
        int scanLoops = ScanLoopsFor(Environment.ProcessorCount);
        long Follow(string key, long now, long most) => given.Contains(key) ? now : Math.Min(now, most);

        return options with
        {
            Memory = new MemoryBudget(bytes),
            Store = store with
            {
                ApplyLoops = given.Contains("store.applyLoops")
                    ? store.ApplyLoops
                    : ApplyLoopsFor(bytes, Environment.ProcessorCount),
                ScanLoops = scanLoops,
                ReadLoops = given.Contains("store.readLoops")
                    ? store.ReadLoops
                    : Math.Max(store.ReadLoops, scanLoops + 1),
                RequestBytesMax = bytes / 8,
                RewriteBytesMax = Follow("limits.rewriteBytesMax", store.RewriteBytesMax, bytes / 16),
                LoadedOutcomeBytesMax = bytes / 32,
                IntentBytesMax = Math.Max(16 * Mebi, bytes / 32),
                SendBytesMax = Math.Min(store.SendBytesMax, bytes / 128),
                RoutedWatchesMax = bytes / BytesPerRoutedWatch,
                ApplyBytesMax = Math.Min(store.ApplyBytesMax, Math.Max(8 * Mebi, bytes / 64)),
                ProposalBytesMax = Follow("raft.proposalBytesMax", store.ProposalBytesMax, proposals),
                ProposalBytesPerRegionMax =
                    Follow("raft.proposalBytesPerRegionMax", store.ProposalBytesPerRegionMax, proposals),
                EnvelopeBytesMax = Math.Min(store.EnvelopeBytesMax, Math.Max(32 * Mebi, bytes / 16)),
                LogWriteBytesMax = Math.Min(store.LogWriteBytesMax, Math.Max(16 * Mebi, bytes / 32)),
            },
        };
    }

    /// <summary>Half of the cores. The others send the pages, which costs about as much as reading them.</summary>
    public static int ScanLoopsFor(int cores) => Math.Clamp(cores / 2, 1, 32);

    /// <summary>One for four cores. Each has a batch of its own, for which a budget has room once per GiB.</summary>
    public static int ApplyLoopsFor(long bytes, int cores) =>
        (int)Math.Clamp(Math.Min(cores / 4, bytes / (1_024 * Mebi)), 1, StoreOptions.ApplyLoopsMax);

    /// <param name="configured">The value of rocksdb.cacheBytes; 0 = follow the budget.</param>
    public long CacheBytes(long configured)
    {
        if (configured > 0)
        {
            return configured;
        }

        // A budget may exceed the limit of the cgroup.
        var available = new MemoryBudget(Math.Min(Bytes, MachineLimits.MemoryBytes));
        return MachineLimits.BlockCacheBytesFor(available.Bytes) + available.EngineExtraBytes;
    }

    /// <summary>
    /// Lowers the limit of the managed heap to what the budget leaves beside native memory, so that the garbage
    /// collector runs before the kernel would kill the process.
    /// </summary>
    public void LimitHeap(long configuredCacheBytes)
    {
        long heap = Math.Max(Bytes - CacheBytes(configuredCacheBytes) - WriteBufferBytes - NativeBytes, 128 * Mebi);
        if (IsLimited && heap < GC.GetGCMemoryInfo().TotalAvailableMemoryBytes)
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)heap);
            GC.RefreshMemoryLimit();
            RocksDbLibrary.ReturnLargeBlocks();
        }
    }

    /// <summary>The limit of the cgroup or the machine, or the one that a heap limit of .NET implies.</summary>
    private static long Available() =>
        Math.Min(MachineLimits.MemoryBytes, (long)(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / HeapShareMax));
}
