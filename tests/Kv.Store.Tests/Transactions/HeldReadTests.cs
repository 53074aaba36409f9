using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Reads;
using Kv.Store.Regions;
using Kv.Store.Requests;
using Kv.Store.Transactions;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Transactions;

/// <summary>
/// A transaction takes effect while a read has its view already, and is about to look at the gate again (Verdict law).
/// </summary>
public sealed class HeldReadTests
{
    private static readonly byte[] Held = KeySpace.ToInternal("k"u8);

    [Theory]
    [InlineData("get")]
    [InlineData("multi-get")]
    [InlineData("scan")]
    public void HoldIsLetGoDuringTheRead_OldValueIsNeverAnswered(string kind)
    {
        using MemoryEngine engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        Put(engine, "old");
        var self = new PeerDescriptor(new PeerId(1), new StoreId(1), PeerRole.Voter);
        var region = new RegionHandle(
            new RegionDescriptor(new RegionId(2), KeySpace.UserStart, KeySpace.UserEnd, new Epoch(1, 1), [self]), self)
        {
            Gate = new ReadGate(new Term(1), version: 1, Instant.Never),
            Holds = new HoldSet([Held], [new KeyMarks([new Hold(default, Held, 0, 0, HoldKind.Put, [])], [])]),
        };
        var clock = new HookedClock();
        var sink = new Answers();
        var loop = new ReadLoop(
            1, engine, clock, new RegionClock(clock), StoreOptions.Default, new SkippedRows(clock));
        Assert.True(loop.TryPost(new ReadRequest
        {
            RequestId = 1,
            Sink = sink,
            Region = region,
            Version = 1,
            Deadline = Instant.Never,
            AnyPeer = false,
            Key = kind == "get" ? Held : null,
            Keys = kind == "multi-get" ? [Held] : null,
            Scan = kind == "scan" ? new ScanRequest { Limit = 1 } : null,
        }));

        // The first look at the clock is at the deadline, the second behind the view.
        clock.Look = count =>
        {
            if (count == 2)
            {
                Put(engine, "new");
                region.Holds = null;
            }
        };
        loop.RunOnce();

        Response answer = Assert.Single(sink.All);
        Assert.DoesNotContain(
            ByteString.CopyFromUtf8("old").ToBase64(), answer.ToString(), StringComparison.Ordinal);
    }

    private static void Put(MemoryEngine engine, string text)
    {
        byte[] value = System.Text.Encoding.UTF8.GetBytes(text);
        byte[] stored = new byte[StoredValue.HeaderBytes + value.Length];
        StoredValue.Write(stored, revision: 1, value);
        using IEngineBatch batch = engine.NewBatch();
        batch.Put(ColumnFamily.Data, Held, stored);
        engine.Write(batch, sync: false);
    }

    private sealed class Answers : IResponseSink
    {
        public List<Response> All { get; } = [];

        public void OnResponse(Response response) => All.Add(response);
    }

    private sealed class HookedClock : TimeProvider
    {
        private int _count;

        public Action<int>? Look { get; set; }

        public override long TimestampFrequency => 1_000_000_000;

        public override long GetTimestamp()
        {
            Look?.Invoke(++_count);
            return 1_000_000_000;
        }
    }
}
