using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Meta;
using Kv.Store.Tests.Requests;
using Kv.Testing.Files;
using static Kv.Store.Tests.Apply.ApplyRig;

namespace Kv.Store.Tests.Apply;

/// <summary>The outcomes of idempotency keys last ten minutes, in the engine (Once law).</summary>
public sealed class KeyedOutcomeTests : IDisposable
{
    private const ulong Minute = 60_000_000;

    private readonly ApplyRig _rig = new(MemoryEngine.Open(new(new MemoryFileSystem())));

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void Retry_AfterMoreWritesThanMemoryWouldHold_GetsTheFirstOutcome()
    {
        WriteResult first = Write(1, Append("c", "x"));
        for (ulong sequence = 2; sequence < 300; sequence++)
        {
            _rig.RegionTime++;
            Write(sequence, Put(new string('k', 8_000), ""));
        }

        Assert.Equal(first, Write(1, Append("c", "x")));
        Assert.Equal(("x 1", 0), (_rig.Read("c"), _rig.Applier.Once!.OutcomeCount));
    }

    [Fact]
    public void Outcomes_LastTenMinutes_AndAreDeletedWithinTenMore()
    {
        for (ulong minute = 1; minute <= 60; minute++)
        {
            _rig.RegionTime = minute * Minute;
            Write(minute, Put("c", ""));
            ulong retried = minute > 10 ? minute - 10 : 1;

            Assert.Equal(retried, Write(retried, Put("c", "")).Revision);
            Assert.InRange(OutcomeRows().Length, 1, 22);
        }

        _rig.RegionTime += 11 * Minute;
        _rig.Apply(_rig.Command(Delete("c")));

        Assert.Empty(OutcomeRows());
        Assert.False(_rig.Applier.State.Keyed.Exist);
    }

    [Fact]
    public void IdleRegion_DeletesItsOutcomesWithoutAWrite()
    {
        using var store = new StoreRig();
        Request write = StoreRig.WriteRequest(Put("a", "1"));
        ulong now = store.Ask(write).RegionTime;
        write.Write.Identity = new WriteIdentity { Session = IdempotencyKeys.Session, Sequence = 1, Stamp = now };
        store.Ask(write);
        byte[] row = OutcomeKeys.Of(0, Key("a"), 1);

        store.Pass(599_000);
        Assert.NotNull(store.Engine.Get(ColumnFamily.Aux, row));
        store.Pass(5_000);
        Assert.Null(store.Engine.Get(ColumnFamily.Aux, row));
    }

    [Fact]
    public void Outcome_WithAStampAhead_LastsAsLongAsTheStampIsAccepted()
    {
        byte[] write = Keyed(1, stamp: 30 * Minute, Append("c", "x"), OutcomeOptions.Stored);
        for (ulong minute = 1; minute < 45; minute++)
        {
            _rig.RegionTime = minute * Minute;
            _rig.Apply(write);
        }

        Assert.Equal("x 1", _rig.Read("c"));
    }

    [Theory]
    [InlineData(OutcomeOptions.None, OutcomeOptions.Stored)]
    [InlineData(OutcomeOptions.Stored, OutcomeOptions.None)]
    public void Copies_FromLeadersOfDifferentProtocols_ApplyOnce(OutcomeOptions first, OutcomeOptions second) =>
        Assert.Equal(Write(1, Put("c", "x"), first), Write(1, Put("c", "x"), second));

    [Fact]
    public void TentativeWrite_RecordsOnlyItsSuccess()
    {
        const OutcomeOptions Tentative = OutcomeOptions.Stored | OutcomeOptions.Tentative;
        _rig.Write(Put("c", "other"));
        Assert.Equal(WriteOutcome.ConditionFailed, Write(1, PutIfAbsent("c", "own"), Tentative).Outcome);
        _rig.Write(Delete("c"));

        WriteResult success = Write(1, PutIfAbsent("c", "own"), Tentative);
        _rig.Write(Delete("c"));

        Assert.Equal(WriteOutcome.Applied, success.Outcome);
        Assert.Equal(success, Write(1, PutIfAbsent("c", "own"), Tentative));
        Assert.Null(_rig.Read("c"));
    }

    [Fact]
    public void Outcome_IsInTheRangeOfARegion_ExactlyIfItsKeyIs()
    {
        byte[] digits = [0, 1, 0xFF];
        byte[][] keys =
            [[2], .. digits.Select(a => (byte[])[2, a]), .. from a in digits from b in digits select Of(a, b)];
        foreach ((byte[] key, byte[] edge) in from key in keys from edge in keys select (key, edge))
        {
            byte[] bound = OutcomeKeys.Range(0, edge, KeySpace.UserEnd).Start;

            Assert.All([0UL, ulong.MaxValue], sequence => Assert.Equal(
                KeyOrder.Instance.Compare(key, edge) < 0,
                KeyOrder.Instance.Compare(OutcomeKeys.Of(0, key, sequence), bound) < 0));
        }

        static byte[] Of(byte first, byte second) => [2, first, second];
    }

    /// <summary>The fixture of protocol 8: every later release reads these bytes.</summary>
    [Fact]
    public void Command_Row_AndAppliedState_KeepTheirBytes()
    {
        byte[] command = Convert.FromHexString("41036964656D706F74656E6379206B65797307E8070000010B030263000178");
        const string State = "09" + "0100000000000000" + "0100000000000000" + "0100000000000000" + "E803000000000000"
            + "0000000000000000" + "E803000000000000" + "0000000000000000";
        Assert.Equal(command, Keyed(7, stamp: 1_000, Append("c\0", "x"), OutcomeOptions.Stored));

        _rig.Apply(command);

        Assert.Equal(["Aux 10026300FF00000000000000000007 01010000000000000000000801"], OutcomeRows());
        Assert.Equal(AppliedState.Read(Convert.FromHexString(State)), _rig.Applier.State);
    }

    /// <summary>The fixture of the other options of protocol 8.</summary>
    [Theory]
    [InlineData("09", "xx 2", 0)]
    [InlineData("11", "x 1", 1)]
    public void CommandWithAShortenedOutcome_KeepsItsMeaning(string kind, string afterTwoCopies, int outcomeCount)
    {
        byte[] command = Convert.FromHexString($"{kind}03{new string('1', 32)}07E8070000010B0202630178");

        _rig.Apply(command);
        _rig.Apply(command);

        Assert.Equal((afterTwoCopies, outcomeCount), (_rig.Read("c"), _rig.Applier.Once!.OutcomeCount));
    }

    private static byte[] Keyed(ulong sequence, ulong stamp, Mutation mutation, OutcomeOptions options)
    {
        var identity = new CommandIdentity(IdempotencyKeys.SessionId, sequence, stamp, 0);
        byte[] command = EntryCodec.EncodeWrite(identity, [Key(mutation.Key.ToStringUtf8())], [mutation]);
        EntryCodec.AddOptions(command, options);
        return command;
    }

    /// <summary>Stamped with the present, as a retry without Kv-First-Sent is.</summary>
    private WriteResult Write(ulong sequence, Mutation mutation, OutcomeOptions options = OutcomeOptions.Stored) =>
        AnswerOf(_rig.Apply(Keyed(sequence, _rig.RegionTime, mutation, options))[0]);

    private string[] OutcomeRows() => [.. _rig.Dump().Where(row => row.StartsWith($"{ColumnFamily.Aux} 1"))];
}
