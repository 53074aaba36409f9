using Kv.Base;

namespace Kv.Raft.Tests;

public sealed class ShortQueueTests
{
    [Fact]
    public void RandomSteps_LeaveWhatAListHolds()
    {
        var random = new DeterministicRandom(1);
        ShortQueue<int> queue = default;
        List<int> model = [];

        for (int step = 0; step < 5_000; step++)
        {
            // It grows and shrinks in turns.
            if (model.Count == 0 || random.Chance(step / 100 % 2 == 0 ? 0.6 : 0.3))
            {
                queue.Enqueue(step);
                model.Add(step);
                int place = random.Next(model.Count);
                queue[place] = model[place] = -step;
            }
            else
            {
                Assert.Equal(model[0], queue.Dequeue());
                model.RemoveAt(0);
            }

            Assert.Equal(model, Enumerable.Range(0, queue.Count).Select(place => queue[place]));
        }
    }
}
