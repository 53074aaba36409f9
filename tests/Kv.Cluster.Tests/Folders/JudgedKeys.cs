// Owns many keys whose every value can be judged, bytes included: one writer per key with rising versions, and a value
// that follows from key and version. No acknowledged write may be lost, no value may appear that was never written, no
// key twice in a scan.
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Kv.Base;
using Kv.Client;

namespace Kv.Cluster.Tests.Folders;

internal sealed class JudgedKeys
{
    private const int VersionBytes = sizeof(long);

    private readonly KeyState[] _keys;
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<string> _problems = new();
    private readonly int _valueBytes;
    private long _acknowledged;
    private long _reads;
    private long _undecided;

    /// <summary>Lays the keys out evenly over the key space; writes nothing.</summary>
    public JudgedKeys(int count, int valueBytes)
    {
        _valueBytes = valueBytes;
        _keys = [.. Enumerable.Range(0, count).Select(i => new KeyState(KeyOf(i, count)))];
        for (int i = 0; i < count; i++)
        {
            _numbers.Add(Convert.ToHexString(_keys[i].Key), i);
        }
    }

    public IReadOnlyCollection<string> Problems => _problems;

    /// <summary>Recognizes the keys of another load in the same cluster, which a scan passes over.</summary>
    public Func<ReadOnlyMemory<byte>, bool> IsOfOtherLoad { get; set; } = static _ => false;

    public int Count => _keys.Length;

    public long Acknowledged => Interlocked.Read(ref _acknowledged);

    public long Reads => Interlocked.Read(ref _reads);

    /// <summary>Writes that ended without an answer.</summary>
    public long Undecided => Interlocked.Read(ref _undecided);

    public override string ToString() =>
        $"{Acknowledged} writes acknowledged, {Reads} values read, {Undecided} writes undecided, "
        + $"{_problems.Count} wrong";

    /// <summary>Writes every key once.</summary>
    public async Task FillAsync(KvClient client)
    {
        int batchKeys = Math.Min(250, (1 << 20) / _valueBytes);
        for (int first = 0; first < _keys.Length; first += batchKeys)
        {
            var batch = new WriteBatch();
            KeyState[] part = _keys[first..Math.Min(first + batchKeys, _keys.Length)];
            foreach (KeyState key in part)
            {
                key.Written++;
                batch.Put(key.Key, ValueOf(key.Key, key.Written));
            }

            await client.BatchAsync(batch, TestContext.Current.CancellationToken);
            foreach (KeyState key in part)
            {
                key.Acknowledged = key.Written;
            }

            Interlocked.Add(ref _acknowledged, part.Length);
        }
    }

    /// <summary>Writes one key and fails unless that is acknowledged.</summary>
    public async Task PutAsync(KvClient client, int number)
    {
        KeyState key = _keys[number];
        long version = Interlocked.Increment(ref key.Written);
        await client.PutAsync(key.Key, ValueOf(key.Key, version), TestContext.Current.CancellationToken);
        Interlocked.Exchange(ref key.Acknowledged, version);
        Interlocked.Increment(ref _acknowledged);
    }

    /// <summary>
    /// A light load until cancelled: each writer has keys of its own, and reads any key after each write.
    /// </summary>
    public Task RunAsync(KvClient client, int writers, TimeSpan pause, CancellationToken stop) => Task.WhenAll(
        Enumerable.Range(0, writers).Select(
            writer => Task.Run(() => WriteAsync(client, writer, writers, pause, stop), CancellationToken.None)));

    /// <summary>Reads all keys by a scan and judges them; throws when the cluster does not answer.</summary>
    public async Task VerifyAsync(KvClient client, CancellationToken cancellation)
    {
        long[] before = [.. _keys.Select(static key => Interlocked.Read(ref key.Acknowledged))];
        bool[] seen = new bool[_keys.Length];
        await foreach (KeyValueEntry row in client.ScanAsync(new ScanOptions(), cancellation))
        {
            if (IsOfOtherLoad(row.Key))
            {
                continue;
            }

            if (!_numbers.TryGetValue(Convert.ToHexString(row.Key.Span), out int number))
            {
                _problems.Enqueue($"{Convert.ToHexString(row.Key.Span)}: was never written");
                continue;
            }

            if (seen[number])
            {
                _problems.Enqueue($"{_keys[number]}: came twice in a scan");
            }

            seen[number] = true;
            Judge(_keys[number], row.Value, before[number], "scan");
        }

        for (int i = 0; i < _keys.Length; i++)
        {
            if (!seen[i])
            {
                Judge(_keys[i], null, before[i], "scan");
            }
        }
    }

    private static byte[] KeyOf(int number, int count) =>
    [
        (byte)(number * 256L / count),
        .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"key{number:d6}")),
    ];

    private async Task WriteAsync(
        KvClient client, int writer, int writers, TimeSpan pause, CancellationToken stop)
    {
        var random = new DeterministicRandom((ulong)writer + 1);
        while (!stop.IsCancellationRequested)
        {
            int number = random.Next((_keys.Length - writer + writers - 1) / writers) * writers + writer;
            try
            {
                await PutAsync(client, number);
                KeyState key = _keys[random.Next(_keys.Length)];
                long before = Interlocked.Read(ref key.Acknowledged);
                Judge(key, await client.GetAsync(key.Key, null, CancellationToken.None), before, "get");
                await Task.Delay(pause, stop);
            }
            catch (KvException)
            {
                // No majority for a moment: such a write may take effect, so the key's next version comes after it.
                Interlocked.Increment(ref _undecided);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private void Judge(KeyState key, ReadOnlyMemory<byte>? value, long acknowledgedBefore, string how)
    {
        Interlocked.Increment(ref _reads);
        long version = value is not { } bytes ? 0
            : bytes.Length >= VersionBytes ? BinaryPrimitives.ReadInt64LittleEndian(bytes.Span) : -1;
        if (version < acknowledgedBefore || version > Interlocked.Read(ref key.Written))
        {
            _problems.Enqueue(
                $"{key}: {how} found version {version}; acknowledged before {acknowledgedBefore}, written "
                + $"{key.Written}");
        }
        else if (value is { } whole && !whole.Span.SequenceEqual(ValueOf(key.Key, version)))
        {
            _problems.Enqueue($"{key}: {how} found bytes that version {version} never had");
        }
    }

    private byte[] ValueOf(byte[] key, long version)
    {
        byte[] value = new byte[_valueBytes];
        BinaryPrimitives.WriteInt64LittleEndian(value, version);
        ulong seed = BinaryPrimitives.ReadUInt64LittleEndian(key.AsSpan(key.Length - VersionBytes));
        new DeterministicRandom(seed ^ ((ulong)version << 40)).Fill(value.AsSpan(VersionBytes));
        return value;
    }

    private sealed class KeyState(byte[] key)
    {
        public long Written;
        public long Acknowledged;

        public byte[] Key { get; } = key;

        public override string ToString() => Convert.ToHexString(Key);
    }
}
