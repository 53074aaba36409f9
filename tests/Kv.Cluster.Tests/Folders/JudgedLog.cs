// Owns a log that one writer appends to and trims by nested range deletes. Each write is repeated until it is
// acknowledged, so the content is known exactly whenever the writer rests.
using System.Text;
using Kv.Base;
using Kv.Client;

namespace Kv.Cluster.Tests.Folders;

/// <param name="client">Used for all calls.</param>
/// <param name="place">The first byte of the keys, which selects the region.</param>
/// <param name="stepRows">The rows that an append adds, and a trim deletes.</param>
internal sealed class JudgedLog(KvClient client, byte place, int stepRows)
{
    private const int LiveRows = 20;
    private const int AttemptsMax = 5;
    private const int RandomGets = 20;
    private const int PauseMs = 10;

    private readonly byte[] _prefix = [place, .. "log/"u8];
    private int _first;
    private int _end;

    public int Trims => _first / stepRows;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public bool Owns(ReadOnlyMemory<byte> key) => key.Span.StartsWith(_prefix);

    /// <summary>Writes up to the first trim, so that every check has deleted keys to look for.</summary>
    public async Task FillAsync()
    {
        while (Trims == 0)
        {
            await StepAsync();
        }
    }

    /// <summary>Appends and trims until canceled, and finishes the write that is then in flight.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await StepAsync();
            await Task.Delay(PauseMs, Token);
        }
    }

    /// <summary>Scans both ways, and gets the keys around the last trim and some others.</summary>
    public async Task VerifyAsync(string when, DeterministicRandom random)
    {
        string log = $"{when}: log {place} has the rows {_first} to {_end - 1}";
        IEnumerable<string> live = Enumerable.Range(_first, _end - _first).Select(ValueOf);
        foreach (bool reverse in new[] { false, true })
        {
            List<string> found = await client.ScanAsync(new ScanOptions { Prefix = _prefix, Reverse = reverse }, Token)
                .Select(static row => row.ValueText).ToListAsync(Token);
            Assert.True(
                found.SequenceEqual(reverse ? live.Reverse() : live),
                $"{log}, but a scan found {found.Count}, from {found.FirstOrDefault()} to {found.LastOrDefault()}");
        }

        int[] numbers =
        [
            0, _first - stepRows, _first - 1, _first, _end - 1,
            .. Enumerable.Range(0, RandomGets).Select(_ => random.Next(_end)),
        ];
        await Task.WhenAll(numbers.Select(async number =>
        {
            string? found = await client.GetTextAsync(KeyOf(number), Token);
            Assert.True(
                found == (number < _first ? null : ValueOf(number)),
                $"{log}, but a get of row {number} found {found ?? "nothing"}");
        }));
    }

    private static string ValueOf(int number) => $"row {number}";

    private KvBytes KeyOf(int number) => (byte[])[.. _prefix, .. Encoding.ASCII.GetBytes($"{number:d10}")];

    private async Task StepAsync()
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await (_end - _first >= LiveRows + stepRows ? TrimAsync() : AppendAsync());
                return;
            }
            catch (KvException) when (attempt < AttemptsMax)
            {
                // The write may have taken effect; repeating it has the same result.
            }
        }
    }

    private async Task TrimAsync()
    {
        await client.DeleteRangeAsync(new KvRange(_prefix, KeyOf(_first + stepRows)), Token);
        _first += stepRows;
    }

    private async Task AppendAsync()
    {
        var batch = new WriteBatch();
        for (int number = _end; number < _end + stepRows; number++)
        {
            batch.Put(KeyOf(number), (KvBytes)ValueOf(number));
        }

        await client.BatchAsync(batch, Token);
        _end += stepRows;
    }
}
