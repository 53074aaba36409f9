using Kv.Base;
using Kv.Engine.Log;

namespace Kv.Engine.Tests.Log;

public sealed class EntryCacheTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    [InlineData(100)]
    [InlineData(5_000)]
    public void Find_WhileTheRingGrowsAndWraps_GivesExactlyTheNewestBytes(int bytesMax)
    {
        var random = new DeterministicRandom((ulong)bytesMax);
        var cache = new EntryCache(bytesMax);
        List<(long At, byte[] Payload)> added = [];
        for (int i = 0; i < 200; i++)
        {
            byte[] frame = new byte[random.Next(1, 150)];
            random.Fill(frame);
            int offset = random.Next(frame.Length);
            long start = cache.Add(frame);
            added.Add((start + offset, frame[offset..]));

            foreach ((long at, byte[] payload) in added)
            {
                Assert.Equal(
                    start + frame.Length - at <= bytesMax ? payload : null,
                    cache.Find(new EntryPlace { CachedAt = at, Length = payload.Length }));
            }

            Assert.Null(cache.Find(new EntryPlace { Length = 1 }));
        }
    }
}
