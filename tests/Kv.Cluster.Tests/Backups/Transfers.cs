using System.Globalization;
using System.Text;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Recovery.Backup;

namespace Kv.Cluster.Tests.Backups;

/// <summary>
/// Writers that move money between accounts all over the key space, each time by a transaction: whoever sees one moment
/// of the cluster finds the same sum. They also write keys of their own, whose values end, and sequences.
/// </summary>
internal sealed class Transfers : IAsyncDisposable
{
    public const int Accounts = 96;

    private const int Opening = 1_000;

    /// <summary>With them a backup lasts long enough to be disturbed.</summary>
    private const int BallastRows = 3_000;

    private readonly CancellationTokenSource _stop = new();
    private readonly KvClient _client;
    private readonly Task[] _writers;
    private int _count;

    private Transfers(KvClient client, int writers)
    {
        _client = client;
        _writers = [.. Enumerable.Range(0, writers).Select(WriteAsync)];
    }

    /// <summary>Transfers so far.</summary>
    public int Count => _count;

    public static async Task<Transfers> StartAsync(TestCluster cluster, int writers)
    {
        KvClient client = await cluster.ConnectAsync();
        await client.TransactAsync(tx =>
        {
            for (int i = 0; i < Accounts; i++)
            {
                tx.Put(Account(i), Opening.ToString(CultureInfo.InvariantCulture));
            }
        });
        var ballast = new WriteBatch();
        for (int i = 0; i < BallastRows; i++)
        {
            ballast.Put(new[] { (byte)i, (byte)'b', (byte)(i >> 8) }, new byte[1_000]);
        }

        await client.BatchAsync(ballast);
        return new Transfers(client, writers);
    }

    /// <summary>Asserts that the accounts in a backup hold the sum of one moment.</summary>
    public static void CheckSum(string folder)
    {
        var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        long[] held =
        [
            .. backup.Manifest.Regions.SelectMany(backup.ReadBlocks).SelectMany(static block => block)
                .Where(static row => row.Key.Length == 3 && row.Key.Span[1] == 'a')
                .Select(static row => long.Parse(row.Value!.Value.Span, NumberStyles.AllowLeadingSign,
                    CultureInfo.InvariantCulture)),
        ];
        Assert.Equal(Accounts, held.Length);
        Assert.Equal(Accounts * Opening, held.Sum());
    }

    /// <summary>Asserts that the accounts in a quiet cluster hold the sum of one moment.</summary>
    public static async Task CheckSumAsync(KvClient client)
    {
        IReadOnlyList<ValueWithRevision?> held = await client.MultiGetAsync(
            [.. Enumerable.Range(0, Accounts).Select(static number => (ReadOnlyMemory<byte>)Account(number))]);
        long sum = held.Sum(static account => long.Parse(account!.Value.Value, CultureInfo.InvariantCulture));
        Assert.Equal(Accounts * Opening, sum);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_writers);
        await _client.DisposeAsync();
        _stop.Dispose();
    }

    private static byte[] Account(int number) => [(byte)(number * 256 / Accounts), (byte)'a', (byte)number];

    private async Task WriteAsync(int writer)
    {
        var random = new Random(writer);
        byte[] own = [(byte)random.Next(256), (byte)'w', .. Encoding.ASCII.GetBytes($"/{writer}/")];
        for (int number = 0; !_stop.IsCancellationRequested; number++)
        {
            int from = random.Next(Accounts);
            int to = (from + 1 + random.Next(Accounts - 1)) % Accounts;
            int amount = random.Next(100);
            try
            {
                await _client.TransactAsync(tx =>
                {
                    tx.Add(Account(from), -amount);
                    tx.Add(Account(to), amount);
                });
                Interlocked.Increment(ref _count);
                byte[] key = [.. own, .. Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture))];
                var options = new PutOptions { TimeToLive = TimeSpan.FromHours(1 + (number % 2)) };
                await _client.PutAsync(key, new byte[random.Next(300)], options);
                await _client.NextSequenceAsync(own);
            }
            catch (KvException)
            {
                // A store was killed: whether it took effect does not matter to the sum.
            }
        }
    }
}
