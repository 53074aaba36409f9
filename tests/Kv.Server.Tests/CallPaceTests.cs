using System.Buffers;
using System.IO.Pipelines;
using Kv.Server.Admission;

namespace Kv.Server.Tests;

/// <summary>Kestrel begins only a round of calls ahead of their admission (Memory law).</summary>
public sealed class CallPaceTests
{
    private static readonly byte[] Preface = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8];

    // The payloads look like frames of headers.
    private static readonly byte[] Headers = [0, 0, 4, 1, 4, 0, 0, 0, 1, 0, 0, 0, 1];
    private static readonly byte[] Data = [0, 0, 13, 0, 0, 0, 0, 0, 1, .. Headers];

    private readonly Queue<IThreadPoolWorkItem> _pool = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(100_000)]
    public async Task Input_WaitsAfterARoundOfCalls_HoweverItsBytesArrive(int chunkBytes)
    {
        byte[] call = [.. Data, .. Headers];
        byte[] sent = [.. Preface, .. Enumerable.Repeat(call, 3 * CallPace.RoundCalls).SelectMany(bytes => bytes)];
        var pipe = new Pipe();
        var clock = new ClientClock(TimeProvider.System);
        var input = new PacedInput(new Transport(pipe.Reader, pipe.Writer), new CallPace(_pool.Enqueue), clock);
        var read = new List<byte>();
        var callsAtWaits = new List<int>();
        int written = 0;

        foreach (byte[] chunk in sent.Chunk(chunkBytes))
        {
            await pipe.Writer.WriteAsync(chunk, Token);
            written += chunk.Length;
            while (read.Count < written)
            {
                Task<ReadResult> reading = input.ReadAsync(Token).AsTask();
                if (!reading.IsCompleted)
                {
                    callsAtWaits.Add((read.Count - Preface.Length) / call.Length);
                    _pool.Dequeue().Execute();
                }

                ReadOnlySequence<byte> bytes = (await reading).Buffer;
                read.AddRange(bytes.ToArray());
                input.AdvanceTo(bytes.End);
            }
        }

        Assert.Equal(sent, read);
        Assert.Equal([CallPace.RoundCalls, 2 * CallPace.RoundCalls], callsAtWaits);
    }

    [Fact]
    public void Connections_AreServedInOrder_OneRoundPerPassThroughThePool()
    {
        var pace = new CallPace(_pool.Enqueue);
        Task[] waits = [.. Enumerable.Range(0, 5).Select(_ => pace.WaitAsync(CallPace.RoundCalls / 2))];

        Assert.Equal([true, true, false, false, false], waits.Select(wait => wait.IsCompleted));
        _pool.Dequeue().Execute();
        Assert.Equal([true, true, true, true, false], waits.Select(wait => wait.IsCompleted));
        _pool.Dequeue().Execute();
        Assert.True(waits[4].IsCompleted);
        Assert.Empty(_pool);
    }

    [Fact]
    public async Task WaitForARound_DoesNotCountAgainstTheClient()
    {
        var time = new ManualClock();
        var clock = new ClientClock(time);
        var pace = new CallPace(_pool.Enqueue);
        var pipe = new Pipe();
        TimeSpan start = clock.Now;
        await pace.WaitAsync(CallPace.RoundCalls);
        await pipe.Writer.WriteAsync((byte[])[.. Preface, .. Headers]);
        Task read = new PacedInput(new Transport(pipe.Reader, pipe.Writer), pace, clock).ReadAsync().AsTask();

        time.Seconds += 5;
        Assert.Equal(start, clock.Now);
        _pool.Dequeue().Execute();
        await read;
        time.Seconds++;

        Assert.Equal(1, (clock.Now - start).TotalSeconds, tolerance: 0.001);
    }

    private sealed class ManualClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long GetTimestamp() => Seconds * TimestampFrequency;
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
