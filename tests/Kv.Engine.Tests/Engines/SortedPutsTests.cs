using Kv.Base;

namespace Kv.Engine.Tests.Engines;

public sealed class SortedPutsTests
{
    [Theory]
    [InlineData("")]
    [InlineData("a long shared prefix/")]
    public void LastWriteOfAKeyWins_AmongDeletesAndLargeValues(string prefix)
    {
        using var harness = new RocksDbHarness();
        var random = new DeterministicRandom(7);
        var expected = new Dictionary<string, byte[]?>();
        for (int round = 0; round < 20; round++)
        {
            using IEngineBatch batch = harness.Engine.NewBatch();
            for (int i = 0; i < 1_000; i++)
            {
                string key = $"{prefix}{random.Next(5)}{new string('\0', random.Next(12))}";
                byte[] value = new byte[random.Chance(0.002) ? 3_000 : 8];
                random.Fill(value);
                batch.Put(ColumnFamily.Data, Bytes.Of(key), value);
                expected[key] = value;
                if (random.Chance(0.002))
                {
                    batch.Delete(ColumnFamily.Data, Bytes.Of(key));
                    expected[key] = null;
                }
            }

            harness.Engine.Write(batch, sync: false);

            Assert.All(
                expected, row => Assert.Equal(row.Value, harness.Engine.Get(ColumnFamily.Data, Bytes.Of(row.Key))));
        }
    }
}
