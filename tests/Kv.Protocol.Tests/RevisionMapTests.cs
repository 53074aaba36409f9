using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Watching;

namespace Kv.Protocol.Tests;

public sealed class RevisionMapTests
{
    [Fact]
    public void RandomRanges_AgreeWithAnArray_InTheFewestSteps()
    {
        static ByteString Key(int i) => i is 0 or 10 ? ByteString.Empty : ByteString.CopyFrom((byte)i);
        var random = new DeterministicRandom(1);
        ulong[] model = new ulong[10];
        RevisionMap map = RevisionMap.Zero;
        for (int round = 0; round < 2_000; round++)
        {
            int start = random.Next(10);
            int end = random.Next(start + 1, 11);
            model.AsSpan(start..end).Fill((ulong)random.Next(3));

            map = map.With(new KeyInterval(Key(start), Key(end)), model[start]);

            Assert.Equal(model, Enumerable.Range(0, 10).Select(i => map[Key(i)]));
            Assert.Equal(model.Where((one, i) => i == 0 || one != model[i - 1]),
                map.ToSteps(KeyInterval.All).Select(step => step.Revision));
        }
    }
}
