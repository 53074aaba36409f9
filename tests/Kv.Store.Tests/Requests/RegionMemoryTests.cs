using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Store.Apply;
using static Kv.Store.Tests.Requests.StoreRig;

namespace Kv.Store.Tests.Requests;

/// <summary>What regions keep between entries is bounded for the whole store (Memory law).</summary>
public sealed class RegionMemoryTests
{
    private const long Bound = 200_000;

    /// <summary>The rig's date, in microseconds.</summary>
    private const ulong Stamp = 20_000UL * 86_400 * 1_000_000;

    private static readonly ByteString Session = Text("0123456789abcdef");

    [Fact]
    public void Outcomes_BeyondTheBound_AreUnloaded_AndRetriesStillGetThem()
    {
        using var rig = new StoreRig(options: StoreOptions.Default with { LoadedOutcomeBytesMax = Bound });
        Request[] writes = [.. Enumerable.Range(1, 40).Select(Add)];
        WriteResult[] first = Array.ConvertAll(writes, write => rig.Ask(write).Write);
        Assert.True(rig.Status().OutcomeBytes > Bound, "outcomes use the memory that requests leave free");

        rig.Store.Shares.Memory.Take(rig.Store.Shares.Store, rig.Store.Shares.Memory.Limit);

        Assert.All(writes, (write, i) =>
        {
            Assert.Equal(first[i], rig.Ask(write).Write);
            Assert.InRange(rig.Status().OutcomeBytes, 1, Bound);
        });
        Assert.True(rig.Status().OutcomeUnloadCount > 0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FloodOfLongKeys_DoesNotEvictTheOutcomeOfAnotherCaller(bool hasIdentities)
    {
        using var rig = new StoreRig(options: StoreOptions.Default with { OutcomeBytesMax = Bound });
        Request other = Add(2);
        other.Write.Identity.Session = Text("fedcba9876543210");
        other.Write.Identity.IsUndivided = true;
        WriteResult first = rig.Ask(other).Write;

        foreach (Request add in Enumerable.Range(1, 100).Select(Add))
        {
            add.Write.Identity = hasIdentities ? new(add.Write.Identity) { IsUndivided = true } : null;
            Assert.Null(rig.Ask(add).Error);
        }

        Assert.Equal(first, rig.Ask(other).Write);
    }

    [Fact]
    public void Intents_NearTheBound_HoldBackLargeTransactionsInEveryRegion_UntilTheyAreResolved()
    {
        using var rig = new StoreRig(options: StoreOptions.Default with { IntentBytesMax = Bound });
        Assert.Null(rig.Ask(Hold(1, "a", keys: 20)).Error);

        Assert.Contains("memory for intents (memory.bytesMax); retry in", rig.Refused(Hold(2, "x", keys: 20)).Message);
        Assert.Null(rig.Ask(Hold(3, "y", keys: 1)).Error);

        var resolve = new TransactionStep { Kind = StepKind.Settle, Transaction = Transaction(1), Key = Text("a") };
        Assert.Null(rig.Ask(new Request { Step = resolve }).Error);
        Assert.Null(rig.Ask(Hold(2, "x", keys: 20)).Error);
    }

    [Fact]
    public void TraceContext_CountsAsMemoryOfItsRequest()
    {
        var get = new Request { Get = new(), Traceparent = new('p', 100_000), Tracestate = new('s', 100_000) };

        Assert.InRange(Kv.Store.Sharing.MessageCost.Of(get), 400_000, 410_000);
    }

    [Fact]
    public void AfterASpill_TheNextWaitsForTheSameTime()
    {
        var clock = new RigClock();
        var pace = new SpillPace(clock);
        Assert.False(pace.IsResting);

        Base.Instant began = pace.OnBegin();
        clock.AdvanceMs(700);
        Assert.True(pace.IsResting);
        pace.OnEnd(began);
        clock.AdvanceMs(699);
        Assert.True(pace.IsResting);

        clock.AdvanceMs(1);
        Assert.False(pace.IsResting);
    }

    private static ByteString LongKey(string start) => Text(start.PadRight(8_000, 'k'));

    private static TransactionId Transaction(ulong number) =>
        new() { Session = Session, Sequence = 100 + number, Stamp = Stamp };

    private static Request Add(int number)
    {
        Request add = WriteRequest(
            new Mutation { Kind = MutationKind.Add, Key = LongKey(number % 2 == 0 ? "a" : "x"), Number = 1 });
        add.Write.Identity = new WriteIdentity { Session = Session, Sequence = (ulong)number, Stamp = Stamp };
        return add;
    }

    private static Request Hold(ulong number, string prefix, int keys) => new()
    {
        Step = new TransactionStep
        {
            Kind = StepKind.Hold,
            Identity = new WriteIdentity { Session = Session, Sequence = number, Stamp = Stamp },
            Transaction = Transaction(number),
            Key = Text("z"),
            Mutations = { Enumerable.Range(0, keys).Select(i => new Mutation { Key = LongKey($"{prefix}{i}") }) },
        },
    };
}
