using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>
/// What gets and puts leave to the garbage collector: a tenth more than written here fails. bench/Kv.Micro shows the
/// same with times.
/// </summary>
[Collection(nameof(AloneCollection))]
public sealed class AllocationTests(ITestOutputHelper output)
{
    private const int Operations = 1_000;
    private const int Rounds = 5;

    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly byte[] Value = new byte[256];

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    /// <summary>The count covers the whole process, so timers that earlier tests left behind would add to it.</summary>
    [Fact]
    [NeedsLinux("the bytes were measured with its sockets")]
    public async Task Client_InAProcessOfItsOwn_AllocatesNoMoreThanItDid()
    {
        (int exitCode, string text) = await OwnProcess.RunExplicitAsync(
            $"{typeof(AllocationTests).FullName}.{nameof(Client_Alone_AllocatesNoMoreThanItDid)}");

        Assert.True(exitCode == 0, text);
        Assert.Contains("Total: 2, Errors: 0, Failed: 0, Skipped: 0", text, StringComparison.Ordinal);
    }

    [Theory(Explicit = true)]
    [InlineData("get", 2_060)]
    [InlineData("put", 3_290)]
    public async Task Client_Alone_AllocatesNoMoreThanItDid(string operation, long bytes)
    {
        using var fake = new KvFake();
        await CheckAsync("client", fake.Client, operation, bytes);
    }

    /// <summary>A store also allocates per tick, so the figure depends on the machine's speed.</summary>
    [Theory]
    [Soak]
    [InlineData("get", 7_760)]
    [InlineData("put", 13_500)]
    public async Task ClientAndStore_Together_AllocateNoMoreThanTheyDid(string operation, long bytes)
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(storeCount: 1, cancellationToken: Ct);
        await CheckAsync("client and store", cluster.Client, operation, bytes);
    }

    private async Task CheckAsync(string who, KvClient client, string operation, long bytes)
    {
        // The least of some rounds: other work of the process only adds to it.
        long least = long.MaxValue;
        for (int round = 0; round < Rounds; round++)
        {
            least = Math.Min(least, await MeasureAsync(client, isGet: operation == "get"));
        }

        output.WriteLine($"{who}: a {operation} allocates {least} bytes");
        Assert.True(
            least <= bytes + (bytes / 10),
            $"{who}: a {operation} allocates {least} bytes, and did {bytes}. If that is wanted, write it down here");
    }

    private static async Task<long> MeasureAsync(KvClient client, bool isGet)
    {
        await client.PutAsync(Key, Value, Ct);
        long before = GC.GetTotalAllocatedBytes(precise: true);
        for (int i = 0; i < Operations; i++)
        {
            if (isGet)
            {
                await client.GetAsync(Key, cancellationToken: Ct);
            }
            else
            {
                await client.PutAsync(Key, Value, Ct);
            }
        }

        return (GC.GetTotalAllocatedBytes(precise: true) - before) / Operations;
    }
}
