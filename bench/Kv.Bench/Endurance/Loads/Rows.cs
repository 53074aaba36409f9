using System.Buffers.Binary;
using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Numbered rows below a prefix. A value starts with its row's number, and does not compress.</summary>
internal sealed class Rows(string prefix, int valueBytes, bool descending = false)
{
    private const int BatchRows = 500;

    public string Prefix => prefix;

    public static void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            throw new InvalidDataException($"wrong result: {otherwise}");
        }
    }

    public string Key(long number) => $"{prefix}{(descending ? long.MaxValue - number : number):d19}";

    public ReadOnlyMemory<byte> Value(long number)
    {
        byte[] value = new byte[valueBytes];
        Random.Shared.NextBytes(value);
        BinaryPrimitives.WriteInt64LittleEndian(value, number);
        return value;
    }

    public WriteBatch Batch(long first, long count, PutOptions? options = null)
    {
        var batch = new WriteBatch();
        for (long number = first; number < first + count; number++)
        {
            batch.Put((KvBytes)Key(number), (KvBytes)Value(number), options);
        }

        return batch;
    }

    public async Task PutAsync(
        IKvClient client, long first, long count, CancellationToken stop, PutOptions? options = null)
    {
        for (long done = 0; done < count; done += BatchRows)
        {
            await client.BatchAsync(Batch(first + done, Math.Min(BatchRows, count - done), options), stop);
        }
    }

    /// <summary>Reads the rows with the lowest numbers.</summary>
    public ValueTask<List<KeyValueEntry>> ScanAsync(IKvClient client, int? limit, CancellationToken stop) =>
        client.ScanAsync(new ScanOptions { Prefix = prefix, Limit = limit, Reverse = descending }, stop)
            .ToListAsync(stop);

    public async Task CheckGetAsync(IKvClient client, long number, CancellationToken stop) => Require(
        IsValueOf(number, await client.GetAsync(Key(number), stop)), $"{Key(number)} has lost its value");

    public void Check(IReadOnlyList<KeyValueEntry> found, long first, int count) => Require(
        found.Count == count && found.Index().All(
            row => row.Item.KeyText == Key(first + row.Index) && IsValueOf(first + row.Index, row.Item.Value.Span)),
        $"a scan returned {found.Count} rows that are not the {count} from {Key(first)} on");

    private bool IsValueOf(long number, ReadOnlySpan<byte> value) =>
        value.Length == valueBytes && BinaryPrimitives.ReadInt64LittleEndian(value) == number;
}
