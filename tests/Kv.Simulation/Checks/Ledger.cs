// Owns the judgement of transactions, by what their callers saw alone. Lists show the order in which words were
// appended, and with it which transaction came before which: a circle in that, together with the order in which they
// ended and began, means that they were not strictly serializable (list-append, as Elle judges it). Of accounts the sum
// counts.
using System.Globalization;
using Kv.Base;
using Kv.Simulation.Workload;

namespace Kv.Simulation.Checks;

/// <summary>One transaction, or one plain operation on a key of theirs.</summary>
public sealed class LedgerEntry(SimOperation operation)
{
    public SimOperation Operation => operation;

    /// <summary>What was read; empty = the key was absent.</summary>
    public SortedDictionary<byte[], string> Read { get; } = new(KeyOrder.Instance);

    /// <summary>Words appended, each by nobody else.</summary>
    public SortedDictionary<byte[], string> Appended { get; } = new(KeyOrder.Instance);
}

public sealed class Ledger
{
    private const int Lists = 5;
    private const int Accounts = 6;
    private const int Places = 3;

    private readonly List<byte[]> _keys = [];
    private readonly List<LedgerEntry> _entries = [];
    private readonly SortedDictionary<byte[], string> _finals = new(KeyOrder.Instance);
    private readonly Action<string> _problem;
    private long _openMax = long.MaxValue;

    public Ledger(Action<string> problem)
    {
        _problem = problem;
        Add('l', Lists);
        Add('a', Accounts);
        Add('p', Places);
    }

    public IEnumerable<(Google.Protobuf.ByteString Key, string Text)> AcknowledgedAppends => _entries
        .Where(static entry => entry.Operation.Outcome == SimOutcome.Ok).SelectMany(static entry => entry.Appended)
        .Select(static one => (Google.Protobuf.ByteString.CopyFrom(one.Key), one.Value));

    public int ListCount => Lists;

    public int AccountCount => Accounts;

    public IReadOnlyList<byte[]> Keys => _keys;

    /// <summary>Keys of which one exists, or none yet: what lies there goes from one to the other.</summary>
    public IReadOnlyList<byte[]> TokenPlaces => _keys[(Lists + Accounts)..];

    /// <summary>Whether another transaction may begin.</summary>
    public bool HasRoom => _openMax >= _entries.Count
        || _entries.Count(static entry => entry.Operation.Outcome == SimOutcome.Open) < _openMax;

    public byte[] List(int number) => _keys[number];

    public byte[] Account(int number) => _keys[Lists + number];

    /// <summary>An account that is absent holds nothing.</summary>
    public static long NumberOf(string value) =>
        value.Length == 0 ? 0 : long.Parse(value, CultureInfo.InvariantCulture);

    /// <summary>
    /// From now on no more are open than can have their turns within half of <paramref name="budgetMs"/>. Transactions
    /// of the same keys follow each other, and a turn takes four ways for each region and for settling: over long
    /// distances a longer queue runs out of time though nothing is stuck.
    /// </summary>
    public void KeepQueueWithin(long budgetMs, int wayMs) =>
        _openMax = wayMs == 0 ? long.MaxValue : Math.Max(2, budgetMs / 2 / (4 * wayMs * (Places + 1)));

    public int OvertakenMax() => _entries.Index().Max(one => _entries.Skip(one.Index + 1)
        .TakeWhile(later => later.Operation.CalledAt < one.Item.Operation.EndedAt)
        .Count(later => later.Operation.IsWrite && later.Operation.EndedAt < one.Item.Operation.EndedAt));

    public LedgerEntry Begin(SimOperation operation)
    {
        var entry = new LedgerEntry(operation);
        _entries.Add(entry);
        return entry;
    }

    /// <summary>What a key holds after everything has ended.</summary>
    public void NoteFinal(byte[] key, string value) => _finals[key] = value;

    public void Check()
    {
        if (_entries.Count == 0 || _finals.Count < _keys.Count)
        {
            return;
        }

        CheckSums();
        CheckToken();
        Dictionary<string, LedgerEntry> writers = CheckWords(out Dictionary<string, int> places);
        LedgerEntry[] committed = [.. _entries.Where(entry => entry.Operation.Outcome == SimOutcome.Ok
            || entry.Appended.Values.Any(places.ContainsKey))];
        var order = new TransactionOrder(committed);
        foreach (byte[] key in _keys.Take(Lists))
        {
            string[] words = WordsOf(_finals[key]);
            for (int i = 1; i < words.Length; i++)
            {
                order.Add(writers.GetValueOrDefault(words[i - 1]), writers.GetValueOrDefault(words[i]));
            }

            foreach (LedgerEntry entry in committed.Where(entry => entry.Operation.Outcome == SimOutcome.Ok))
            {
                if (entry.Read.TryGetValue(key, out string? read))
                {
                    AddRead(order, entry, key, read, words, writers);
                }
            }
        }

        if (order.FindCircle() is { } circle)
        {
            _problem($"transactions are not strictly serializable: {circle}");
        }
    }

    /// <summary>Spread over the whole key space.</summary>
    private void Add(char kind, int count)
    {
        for (int i = 0; i < count; i++)
        {
            _keys.Add([(byte)(i * 256 / count), (byte)'t', (byte)kind]);
        }
    }

    /// <summary>Absent keys have no revision, so that only holds can tell that they stay absent.</summary>
    private void CheckToken()
    {
        long known = long.MaxValue;
        LedgerEntry[] looks = [.. _entries.Where(static entry =>
            entry.Operation is { Name: "token" or "token look" or "view", Outcome: SimOutcome.Ok })];
        foreach (LedgerEntry look in looks)
        {
            int seen = TokenPlaces.Count(place => look.Read[place].Length > 0);
            if (seen > 1)
            {
                _problem($"operation {look.Operation.Id} found the token at {seen} places");
            }

            if (seen == 1 || look.Operation.IsWrite)
            {
                known = Math.Min(known, look.Operation.EndedAt.Nanoseconds);
            }
        }

        foreach (LedgerEntry look in looks.Where(look => look.Operation.CalledAt.Nanoseconds > known))
        {
            if (TokenPlaces.All(place => look.Read[place].Length == 0))
            {
                _problem($"operation {look.Operation.Id} found the token nowhere, after others had seen it");
            }
        }
    }

    private static string[] WordsOf(string list) => list.Split(';', StringSplitOptions.RemoveEmptyEntries);

    private void AddRead(
        TransactionOrder order, LedgerEntry entry, byte[] key, string read, string[] words,
        Dictionary<string, LedgerEntry> writers)
    {
        string[] seen = WordsOf(read);
        if (!_finals[key].StartsWith(read, StringComparison.Ordinal))
        {
            _problem($"operation {entry.Operation.Id} read \"{read}\" of a list that became \"{_finals[key]}\"");
            return;
        }

        if (seen.Length > 0)
        {
            order.Add(writers.GetValueOrDefault(seen[^1]), entry);
        }

        if (seen.Length < words.Length)
        {
            order.Add(entry, writers.GetValueOrDefault(words[seen.Length]));
        }
    }

    private void CheckSums()
    {
        long sum = _keys.Skip(Lists).Take(Accounts).Sum(key => NumberOf(_finals[key]));
        if (sum != 0)
        {
            _problem($"money was made or lost: all accounts hold {sum} in the end");
        }

        foreach (LedgerEntry entry in _entries.Where(static entry =>
            entry.Operation is { Name: "sum" or "view", Outcome: SimOutcome.Ok }))
        {
            long seen = _keys.Skip(Lists).Take(Accounts).Sum(key => NumberOf(entry.Read[key]));
            if (seen != 0)
            {
                _problem($"operation {entry.Operation.Id} read all accounts, and they held {seen}");
            }
        }
    }

    /// <summary>Each word is there at most once, and whole transactions are.</summary>
    private Dictionary<string, LedgerEntry> CheckWords(out Dictionary<string, int> places)
    {
        var writers = new Dictionary<string, LedgerEntry>(StringComparer.Ordinal);
        places = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (LedgerEntry entry in _entries)
        {
            foreach (string word in entry.Appended.Values)
            {
                writers[word.TrimEnd(';')] = entry;
            }
        }

        foreach (byte[] key in _keys.Take(Lists))
        {
            foreach (string word in WordsOf(_finals[key]))
            {
                places[word + ";"] = places.GetValueOrDefault(word + ";") + 1;
            }
        }

        foreach (LedgerEntry entry in _entries.Where(static entry => entry.Appended.Count > 0))
        {
            int there = places.GetValueOrDefault(entry.Appended.Values.First());
            bool may = entry.Operation.Outcome is SimOutcome.Undetermined or SimOutcome.Open;
            bool isOk = entry.Operation.Outcome == SimOutcome.Ok;
            if (there != entry.Appended.Count && (there != 0 || isOk))
            {
                _problem(
                    $"operation {entry.Operation.Id} ({entry.Operation.Name}, {entry.Operation.Outcome}) appended to "
                    + $"{entry.Appended.Count} lists, and its word is there {there} times");
            }
            else if (there != 0 && !isOk && !may)
            {
                _problem($"operation {entry.Operation.Id} was called {entry.Operation.Outcome} and took effect");
            }
        }

        return writers;
    }
}
