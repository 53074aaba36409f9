using System.Collections.Immutable;
using System.Text;
using Kv.Base;
using Kv.Client;
using Kv.Cluster.Tests.Backups;
using State = System.Collections.Immutable.ImmutableSortedDictionary<
    string, (string? Value, System.DateTimeOffset? Expires, long Sequence)>;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>
/// One writer commits transactions and allocates numbers in turn, so the cluster's states form a list. The model has
/// keys and values in hexadecimal.
/// </summary>
public sealed class ExportRoundTripTests(ITestOutputHelper output)
{
    private const int Exports = 3;
    private const int KeyCount = 300;
    private const string StepKey = "step";

    /// <summary>Longer than a test may stall. TTLs are whole hours, so it still tells any two apart.</summary>
    private static readonly TimeSpan Slack = TimeSpan.FromMinutes(20);

    private static readonly string[] Texts =
    [
        "", "0x61", "0x", "0xff00aa", "text:", "text: call Ann", "text:0x61", "b64:YQ==", "b64:", "-3", "-3.5",
        "-v", "007", "1e3", "null", " padded ", "two\nlines", "\t", "\"quoted\\\"", "{\"key\":1}", "\0",
        "\uFEFF", "\uFFFD", "ß😀",
    ];

    private readonly DeterministicRandom _random = new(TestVariables.Seed());

    /// <summary>Only the writer sets it, before each change: the last state may not be committed yet.</summary>
    private volatile ImmutableList<State> _states = [State.Empty.WithComparers(StringComparer.Ordinal)];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Seeded]
    public async Task Export_DuringTransactions_ImportsAsAStateThatTheClusterHad()
    {
        await using BackupLab source = await BackupLab.StartAsync(regions: 8);
        byte[][] keys = [.. Texts.Skip(1).Select(Encoding.UTF8.GetBytes)
            .Concat(Enumerable.Range(0, KeyCount).Select(_ => Draw())).Where(static key => key.Length > 0)
            .DistinctBy(Convert.ToHexString)];
        await CommitAsync(source.Client, keys);
        using var stop = new CancellationTokenSource();
        Task writing = Task.Run(() => WriteAsync(source.Client, keys, stop.Token), Token);
        List<(int First, int End)> moments = [];
        for (int i = 0; i < Exports; i++)
        {
            int awaited = _states.Count + 40;
            await Wait.UntilAsync(() => _states.Count >= awaited || writing.IsCompleted);
            int first = _states.Count - 2;
            (await source.RunAsync("export", source[$"{i}.jsonl"])).Succeeded();
            moments.Add((first, _states.Count));
        }

        await stop.CancelAsync();
        await writing;

        foreach ((int i, (int first, int end)) in moments.Index())
        {
            await using BackupLab target = await BackupLab.StartAsync(regions: 2);
            (await target.RunAsync("import", source[$"{i}.jsonl"])).Succeeded();
            State imported = await ReadAsync(target.Client);
            string[] nearest = _states.GetRange(first, end - first).Select(state => Differences(state, imported))
                .MinBy(static differences => differences.Length)!;
            output.WriteLine($"export {i}: {imported.Count} rows, during the states {first} to {end - 1}");
            Assert.True(
                nearest.Length == 0, $"export {i} and the nearest state differ:\n{string.Join('\n', nearest)}");
        }
    }

    private static async Task<State> ReadAsync(KvClient client)
    {
        await using KvView view = await client.OpenViewAsync(KvRange.All, Token);
        return (await view.ReadRowsAsync(Token).ToListAsync(Token)).ToImmutableSortedDictionary(
            static row => Convert.ToHexString(row.Key.Span),
            static row =>
                (row.Value is { } value ? Convert.ToHexString(value.Span) : null, row.Expires, row.Sequence ?? 0),
            StringComparer.Ordinal);
    }

    private static string[] Differences(State model, State imported) =>
    [
        .. from key in model.Keys.Union(imported.Keys)
           let had = model.GetValueOrDefault(key)
           let has = imported.GetValueOrDefault(key)
           where had.Value != has.Value || had.Sequence != has.Sequence || had.Expires.HasValue != has.Expires.HasValue
               || (had.Expires - has.Expires)?.Duration() > Slack
           select $"{key} was {had}, and is {has}",
    ];

    private static State With(State state, byte[] key, byte[]? value, TimeSpan? ttl)
    {
        string name = Convert.ToHexString(key);
        string? text = value is null ? null : Convert.ToHexString(value);
        return state.SetItem(name, (text, DateTimeOffset.UtcNow + ttl, state.GetValueOrDefault(name).Sequence));
    }

    private async Task WriteAsync(KvClient client, byte[][] keys, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await CommitAsync(client, [.. Enumerable.Range(0, 8).Select(_ => keys[_random.Next(keys.Length)])]);

            byte[] key = keys[_random.Next(keys.Length / 4)];
            long count = _random.Chance(0.1) ? (1L << 53) + 1 : _random.Next(1, 100);
            string name = Convert.ToHexString(key);
            (string? value, DateTimeOffset? expires, long next) = _states[^1][name];
            count = next > 1L << 60 ? 1 : count;
            _states = _states.Add(_states[^1].SetItem(name, (value, expires, next + count)));
            Assert.Equal(next, (await client.NextSequenceAsync(key, count, Token)).Start);
        }
    }

    /// <summary>Puts or deletes each key, and writes the number of the step.</summary>
    private Task CommitAsync(KvClient client, byte[][] keys)
    {
        (byte[] Key, byte[]? Value, TimeSpan? Ttl)[] writes =
        [
            .. keys.Select(key => _random.Chance(0.2) ? (key, null, null) : (key, (byte[]?)Draw(), DrawTtl())),
            (Encoding.UTF8.GetBytes(StepKey), Encoding.UTF8.GetBytes($"{_states.Count}"), null),
        ];
        _states = _states.Add(
            writes.Aggregate(_states[^1], static (state, write) => With(state, write.Key, write.Value, write.Ttl)));
        return client.TransactAsync(Write, Token);

        void Write(KvTransaction transaction)
        {
            foreach ((byte[] key, byte[]? value, TimeSpan? ttl) in writes)
            {
                if (value is null)
                {
                    transaction.Delete(key);
                }
                else
                {
                    transaction.Put(key, value, new PutOptions { TimeToLive = ttl });
                }
            }
        }
    }

    private TimeSpan? DrawTtl() => _random.Chance(0.3) ? TimeSpan.FromHours(_random.Next(2, 9_000)) : null;

    private byte[] Draw()
    {
        if (_random.Chance(0.5))
        {
            string text = Texts[_random.Next(Texts.Length)];
            return Encoding.UTF8.GetBytes(_random.Chance(0.3) ? text + Texts[_random.Next(Texts.Length)] : text);
        }

        byte[] bytes = new byte[_random.Next(1, _random.Chance(0.1) ? 200 : 6)];
        _random.Fill(bytes);
        return bytes;
    }
}
