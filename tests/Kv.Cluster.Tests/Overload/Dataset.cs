using System.Security.Cryptography;
using Google.Protobuf;
using Kv.Client;

namespace Kv.Cluster.Tests.Overload;

/// <summary>The stored values that floods read and rewrite, and what requests have to know about them.</summary>
internal sealed class Dataset(KvClient client)
{
    /// <summary>Many times the memory that a store has for requests, over the copies that they cause.</summary>
    public const int LargeCount = 96;

    /// <summary>Further regions, for what a store keeps per region.</summary>
    public const int SpreadCount = 32;

    /// <summary>Leaves room for appends.</summary>
    private const int StoredBytes = 1_000_000;

    private readonly Dictionary<ByteString, ulong> _revisions = [];

    /// <summary>The largest value that may be written.</summary>
    public static ByteString LargestValue { get; } = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(1 << 20));

    /// <summary>Of the region with the large values and with the bystander's keys.</summary>
    public Protocol.V1.Region Region { get; set; } = new();

    /// <summary>An open view of that region, and the entry that opened it.</summary>
    public (ulong Id, ulong Index) View { get; set; }

    /// <summary>An open view of the large values, as the HTTP API names it.</summary>
    public string ViewHandle { get; set; } = "";

    public static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    public static ByteString LargeKey(int number) => Text($"large/{number % LargeCount:00}");

    /// <summary>The first key of one of the further regions.</summary>
    public static ByteString SpreadKey(int number) => Text($"0/{number % SpreadCount:00}");

    /// <summary>A key of the greatest length.</summary>
    public static ByteString Longest(string start) => Text(start.PadRight(Protocol.Limits.Default.KeyBytesMax, 'k'));

    /// <summary>In a later region, so that a transaction with it leaves intents on the large values.</summary>
    public static ByteString OtherRegionKey => Text("\u00e9");

    public ulong RevisionOf(ByteString key) => _revisions.GetValueOrDefault(key, 1UL);

    public async Task LoadAsync(CancellationToken token)
    {
        await Parallel.ForAsync(
            0, LargeCount, new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = token },
            async (i, _) => await client.PutAsync(LargeKey(i).Memory, LargestValue.Memory[..StoredBytes], token));
    }

    public async Task ReadRevisionsAsync(CancellationToken token)
    {
        var options = new ScanOptions { Start = LargeKey(0).Memory, End = Text("large0").Memory, KeysOnly = true };
        await foreach (KeyValueEntry row in client.ScanAsync(options, token))
        {
            _revisions[ByteString.CopyFrom(row.Key.Span)] = row.Revision;
        }
    }
}
