using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Expiring;

/// <summary>Values that end, through the door of a whole store (Expiry law).</summary>
public sealed class ExpiryTests
{
    private const long Ttl = 10_000;

    /// <summary>Nothing is written meanwhile, so region time has to be moved on for the reader's sake.</summary>
    [Fact]
    public void Value_IsThereUntilItsEnd_AndAbsentFromThenOn()
    {
        using var rig = new StoreRig();
        rig.Write(Ending("a", "1"), Put("b", "1"));

        GetResult alive = Get(rig, "a");
        Assert.Equal((true, "1"), (alive.Found, alive.Value.ToStringUtf8()));
        Assert.InRange(alive.TtlMs, 1UL, (ulong)Ttl);
        Assert.Equal(0UL, Get(rig, "b").TtlMs);

        rig.Stand(Ttl);
        Assert.Equal(new GetResult(), Get(rig, "a"));
        Assert.False(Get(rig, "a", existsOnly: true).Found);
        Assert.Equal("1", rig.Get("b"));
        Assert.Null(rig.Engine.Get(ColumnFamily.Data, KeySpace.ToInternal("a"u8)));
        Assert.Equal(1, rig.Status().ExpiredCount);
    }

    [Fact]
    public void DeadValue_IsAbsentForConditions_WhetherOrNotItWasRemoved()
    {
        using var rig = new StoreRig();
        ulong revision = rig.Write(Ending("a", "1")).Revision;
        rig.Stand(Ttl);

        WriteResult refused = rig.Write(
            Put("b", "1"),
            new Mutation
            {
                Kind = MutationKind.CompareAndDelete,
                Key = StoreRig.Text("a"),
                Expected = new Expectation { Revision = revision },
            });
        Assert.Equal((WriteOutcome.ConditionFailed, false), (refused.Outcome, refused.Results[0].Found));
        Assert.Null(rig.Get("b"));

        rig.Write(Ending("c", "1"));
        rig.Stand(Ttl);
        WriteResult put = rig.Write(Of(MutationKind.PutIfAbsent, "c", "2"));
        Assert.Equal(WriteOutcome.Applied, put.Outcome);
        rig.Pass(3 * Ttl);
        Assert.Equal("2", rig.Get("c"));
    }

    [Fact]
    public void ScansAndMultiGets_PassDeadValuesOver()
    {
        using var rig = new StoreRig();
        for (char key = 'a'; key < 'i'; key++)
        {
            rig.Write(key % 2 == 0 ? Put($"{key}", "1") : Ending($"{key}", "1"));
        }

        Assert.Equal("abcdefgh", Scan(rig, limit: 100));
        rig.Stand(Ttl);
        Assert.Equal("bdfh", Scan(rig, limit: 1));
        Assert.Equal("hfdb", Scan(rig, limit: 3, reverse: true));

        rig.Write(Ending("a", "2"), Ending("c", "2"));
        rig.Stand(Ttl);
        var asked = new MultiGetRequest();
        asked.Keys.AddRange([StoreRig.Text("a"), StoreRig.Text("b"), StoreRig.Text("c")]);
        Assert.Equal(
            [false, true, false],
            rig.Ask(new Request { MultiGet = asked }).MultiGet.Results.Select(static result => result.Found));
    }

    [Fact]
    public void DeadValue_ThatNobodyReads_IsRemoved_AndNothingElse()
    {
        using var rig = new StoreRig();
        rig.Write(
            Ending("a", "1"), Ending("b", "1"), Ending("c", "1"),
            new Mutation { Kind = MutationKind.Sequence, Key = StoreRig.Text("a"), Number = 7 });
        rig.Write(Put("b", "2"), Ending("c", "2", 10 * Ttl));
        rig.Write(Ending("z", "1", 2 * Ttl));
        PassAwake(rig, Ttl + 3_000);

        Assert.Equal([KeySpace.ToInternal("b"u8), KeySpace.ToInternal("c"u8), KeySpace.ToInternal("z"u8)],
            Rows(rig, ColumnFamily.Data));
        Assert.Equal([KeySpace.ToInternal("a"u8), KeySpace.ToInternal("c"u8), KeySpace.ToInternal("z"u8)],
            Rows(rig, ColumnFamily.Aux));
        Assert.Equal(1, rig.Status().ExpiredCount);
        WriteResult next = rig.Write(new Mutation { Kind = MutationKind.Sequence, Key = StoreRig.Text("a") });
        Assert.Equal(7, next.Results[0].Start);

        PassAwake(rig, Ttl + 3_000);
        Assert.Equal([KeySpace.ToInternal("b"u8), KeySpace.ToInternal("c"u8)], Rows(rig, ColumnFamily.Data));
    }

    [Fact]
    public void AddAndAppend_LeaveTheEndAsItWas_AndPutMakesItStay()
    {
        using var rig = new StoreRig();
        rig.Write(Ending("a", "5"), Ending("b", "x"), Ending("c", "1"));
        Assert.Equal("3", rig.Write(Add("a", -2)).Results[0].Value.ToStringUtf8());
        Assert.Equal(3, rig.Write(Of(MutationKind.Append, "b", "yz")).Results[0].Start);
        rig.Write(Put("c", "2"));
        Assert.Equal(["3", "xyz", "2"], Array.ConvertAll<string, object?>(["a", "b", "c"], rig.Get));

        Mutation counted = Add("d", 1);
        counted.TtlMs = Ttl;
        rig.Write(counted);
        rig.Stand(Ttl / 2);
        Assert.Equal("2", rig.Write(counted).Results[0].Value.ToStringUtf8());
        rig.Stand(Ttl / 2);
        Assert.Null(rig.Get("d"));
        Assert.Equal("1", rig.Write(Add("a", 1)).Results[0].Value.ToStringUtf8());
        Assert.Equal(1, rig.Write(Of(MutationKind.Append, "b", "!")).Results[0].Start);
        rig.Pass(3 * Ttl);
        Assert.Equal(["1", "!", "2"], Array.ConvertAll<string, object?>(["a", "b", "c"], rig.Get));
    }

    [Theory]
    [InlineData("x", 1L, WriteOutcome.NotANumber)]
    [InlineData("", 1L, WriteOutcome.NotANumber)]
    [InlineData("01", 1L, WriteOutcome.NotANumber)]
    [InlineData("+1", 1L, WriteOutcome.NotANumber)]
    [InlineData("9223372036854775808", 0L, WriteOutcome.NotANumber)]
    [InlineData("9223372036854775807", 1L, WriteOutcome.NumberOverflow)]
    [InlineData("-9223372036854775808", -1L, WriteOutcome.NumberOverflow)]
    [InlineData("-1", long.MinValue, WriteOutcome.NumberOverflow)]
    [InlineData("-1", long.MaxValue, WriteOutcome.Applied)]
    [InlineData("0", long.MinValue, WriteOutcome.Applied)]
    public void Add_ToWhatIsNoNumberOrTooLarge_ChangesNothing(string held, long by, WriteOutcome outcome)
    {
        using var rig = new StoreRig();
        rig.Write(Put("a", held));
        WriteResult result = rig.Write(Put("b", "1"), Add("a", by));
        Assert.Equal(outcome, result.Outcome);
        Assert.Equal(1U, result.Results[0].Index);
        Assert.Equal(outcome == WriteOutcome.Applied ? "1" : null, rig.Get("b"));
        Assert.Equal(outcome == WriteOutcome.Applied, held != rig.Get("a"));
    }

    [Fact]
    public void Append_BeyondTheLimit_ChangesNothing()
    {
        using var rig = new StoreRig();
        string long1 = new('x', StoredValue.AppendedBytesMax - 1);
        rig.Write(Put("a", long1));
        Assert.Equal(StoredValue.AppendedBytesMax, rig.Write(Of(MutationKind.Append, "a", "y")).Results[0].Start);
        Assert.Equal(WriteOutcome.ValueTooLarge, rig.Write(Of(MutationKind.Append, "a", "z")).Outcome);
        Assert.Equal(long1 + "y", rig.Get("a"));
    }

    [Fact]
    public void Check_ChangesNothing_AndKeepsTheRestFromTakingEffect()
    {
        using var rig = new StoreRig();
        ulong revision = rig.Write(Put("a", "1")).Revision;
        Assert.Equal(WriteOutcome.Applied, rig.Write(Check("a", revision), Put("b", "1")).Outcome);
        rig.Write(Put("a", "1"));
        WriteResult refused = rig.Write(Check("a", revision), Put("b", "2"));
        Assert.Equal((WriteOutcome.ConditionFailed, "1"), (refused.Outcome, rig.Get("b")));
        Assert.Equal("expected", rig.Refused(Of(MutationKind.Check, "a", "")).InvalidRequest.Field);
    }

    /// <summary>A region that sleeps is not woken for the sake of dead values.</summary>
    private static void PassAwake(StoreRig rig, long ms)
    {
        for (long passed = 0; passed < ms; passed += 500)
        {
            rig.Pass(500);
            rig.Get("k");
            rig.Get("x");
        }
    }

    private static string Scan(StoreRig rig, uint limit, bool reverse = false)
    {
        string keys = "";
        var scan = new ScanRequest { Limit = limit, Reverse = reverse, EndKey = StoreRig.Text("m") };
        while (true)
        {
            ScanResponse page = rig.Ask(
                new Request { RegionId = StoreRig.Left, Version = StoreRig.Version, Scan = scan.Clone() }).Scan;
            keys += string.Concat(page.Rows.Select(static row => row.Key.ToStringUtf8()));
            if (!page.More)
            {
                return keys;
            }

            scan.StartKey = reverse ? scan.StartKey : page.NextKey;
            scan.EndKey = reverse ? page.NextKey : scan.EndKey;
        }
    }

    private static List<byte[]> Rows(StoreRig rig, ColumnFamily family)
    {
        using IEngineIterator rows = rig.Engine.Iterate(family, KeySpace.UserStart, KeySpace.UserEnd);
        var keys = new List<byte[]>();
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            keys.Add(rows.Key.ToArray());
        }

        return keys;
    }

    private static GetResult Get(StoreRig rig, string key, bool existsOnly = false) =>
        rig.Ask(new Request { Get = new GetCommand { Key = StoreRig.Text(key), ExistsOnly = existsOnly } }).Get;

    private static Mutation Ending(string key, string value, long ttlMs = Ttl) => new()
    {
        Kind = MutationKind.PutExpiring,
        Key = StoreRig.Text(key),
        Value = StoreRig.Text(value),
        TtlMs = (ulong)ttlMs,
    };

    private static Mutation Put(string key, string value) => Of(MutationKind.Put, key, value);

    private static Mutation Add(string key, long by) =>
        new() { Kind = MutationKind.Add, Key = StoreRig.Text(key), Number = by };

    private static Mutation Check(string key, ulong revision) => new()
    {
        Kind = MutationKind.Check,
        Key = StoreRig.Text(key),
        Expected = new Expectation { Revision = revision },
    };

    private static Mutation Of(MutationKind kind, string key, string value) =>
        new() { Kind = kind, Key = StoreRig.Text(key), Value = StoreRig.Text(value) };
}
