using System.Buffers;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Store.Expiring;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Expiring;

/// <summary>The engine has the even numbers as keys, and each key is its own value.</summary>
public sealed class NearbyReadsTests : IDisposable
{
    private const int KeyCount = 4_000;

    private readonly MemoryEngine _engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
    private readonly CountingReader _reader;

    public NearbyReadsTests()
    {
        using IEngineBatch batch = _engine.NewBatch();
        for (int number = 0; number < KeyCount; number += 2)
        {
            batch.Put(ColumnFamily.Data, Key(number), Key(number));
        }

        _engine.Write(batch, sync: false);
        _reader = new CountingReader(_engine);
    }

    [Fact]
    [Seeded]
    public void Reads_ThatStepJumpRepeatAndGoBack_FindWhatLookupsFind()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        int number = 0;

        AssertFound(Enumerable.Range(0, 20_000).Select(_ => number =
            random.Chance(0.02) ? random.Next(KeyCount) : Math.Clamp(number + random.Next(-1, 9), 0, KeyCount)));
    }

    [Theory]
    [InlineData(1, 7, 1)]
    [InlineData(8, 7, 1)]
    [InlineData(40, 97, 1)]
    public void RisingKeys_AreLookedUpOnlyIfTheyAreFarApart(int distance, int lookups, int iterators)
    {
        AssertFound(Enumerable.Range(0, KeyCount / distance).Select(place => place * distance));

        Assert.Equal((lookups, iterators), (_reader.LookupCount, _reader.IteratorCount));
    }

    [Fact]
    public void Corruption_ThatOnlyAnIteratorMeets_FailsNoRead()
    {
        _reader.FailsIterators = true;

        AssertFound(Enumerable.Range(0, 100));

        Assert.Equal((100, 1), (_reader.LookupCount, _reader.IteratorCount));
    }

    public void Dispose() => _engine.Dispose();

    private static byte[] Key(int number) => [1, (byte)(number >> 8), (byte)number];

    private void AssertFound(IEnumerable<int> numbers)
    {
        using var reads = new NearbyReads(_reader, ColumnFamily.Data, Key(0), Key(KeyCount + 1));
        foreach (int number in numbers)
        {
            List<byte> value = [];
            bool isFound = reads.TryRead(Key(number), value, static (bytes, target) => target.AddRange(bytes));
            Assert.Equal(_engine.Get(ColumnFamily.Data, Key(number)), isFound ? value.ToArray() : null);
        }
    }

    private sealed class CountingReader(IEngineReader inner) : IEngineReader
    {
        public int LookupCount { get; private set; }

        public int IteratorCount { get; private set; }

        public bool FailsIterators { get; set; }

        public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key) => throw new NotSupportedException();

        public bool TryRead<TState>(
            ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
        {
            LookupCount++;
            return inner.TryRead(family, key, state, read);
        }

        public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end)
        {
            IteratorCount++;
            return FailsIterators
                ? throw new EngineDamagedException("corrupt", table: null)
                : inner.Iterate(family, start, end);
        }

        public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
            throw new NotSupportedException();
    }
}
