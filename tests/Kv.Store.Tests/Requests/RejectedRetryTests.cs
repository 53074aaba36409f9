using Kv.Engine;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Requests;

/// <summary>A rejection and an earlier attempt that is still in flight never both count (Once law).</summary>
public sealed class RejectedRetryTests : IDisposable
{
    private readonly StoreRig _rig = new();
    private readonly ulong _now;

    public RejectedRetryTests() => _now = _rig.Ask(StoreRig.WriteRequest(Put("b"))).RegionTime;

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void Retry_WhileTheFirstAttemptIsUncommitted_GetsItsOutcome()
    {
        using var group = new StoreGroup(3);
        ulong leader = group.AwaitLeader();
        StoreGroup.Answer before = group.Put(leader, "b", "v");
        group.Pass(200);
        Request write = Keyed(sequence: 1, before.Response!.RegionTime);
        group.Isolate(leader);
        StoreGroup.Answer first = group.Ask(leader, write.Clone());
        group.Settle();
        Fill(group[leader].Store!);

        StoreGroup.Answer retry = group.Ask(leader, write);
        group.Settle();
        Assert.True(retry.IsOpen, $"{retry.Response}");
        group.Heal();
        group.Pass(2_000);

        Assert.True(first.Revision > 0, $"{first.Response}");
        Assert.Equal(first.Revision, retry.Revision);
    }

    [Fact]
    public void Attempt_AdmittedBeforeTheQuotaAndNotYetProposed_IsNotExecuted()
    {
        var first = new StoreGroup.Answer();
        _rig.Store.Door.Submit(Keyed(sequence: 1, _now), first);
        Fill(_rig.Store);

        RegionError retry = _rig.Refused(Keyed(sequence: 1, _now));

        Assert.NotNull(retry.ServerIsBusy.DiskFull);
        Assert.NotNull(first.Error?.ServerIsBusy);
        Assert.Null(_rig.Get("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Hold_WhileAnotherCopyHasItsIntents_WaitsInsteadOfBeingRejected(bool isQuota)
    {
        Assert.NotNull(_rig.Ask(Hold(sequence: 1)).Write);
        if (isQuota)
        {
            Fill(_rig.Store);
        }
        else
        {
            var mode = new WriteMode { Epoch = 1, Kind = WriteModeKind.Maintenance };
            var request = new Request { RegionId = StoreRig.Left, Version = StoreRig.Version };
            request.WriteMode = mode;
            Assert.Null(_rig.Ask(request).Error);
        }

        Assert.NotNull(_rig.Refused(Hold(sequence: 3)).KeyHeld);
    }

    [Fact]
    public void Rejections_StoreNothing()
    {
        Fill(_rig.Store);
        _rig.Store.Quotas.SaveIfChanged((IEngine)_rig.Engine);
        _rig.Refused(Keyed(sequence: 1, _now));
        int[] before = CountRows();

        for (ulong sequence = 2; sequence < 100; sequence++)
        {
            Assert.NotNull(_rig.Refused(Keyed(sequence, _now)).ServerIsBusy.DiskFull);
        }

        Assert.Equal(before, CountRows());
    }

    [Fact]
    public void OnlyAttempt_IsRejectedWithoutAnEntry()
    {
        Fill(_rig.Store);
        Request write = Keyed(sequence: 1, _now);
        write.Write.Identity.IsOnlyAttempt = true;
        var answer = new StoreGroup.Answer();

        _rig.Store.Door.Submit(write, answer);

        Assert.NotNull(answer.Error?.ServerIsBusy.DiskFull);
    }

    private static void Fill(LocalStore store) =>
        store.Quotas.Take([new Quota { Prefix = StoreRig.Text("a"), BytesMax = 1, UsedBytes = 1 }]);

    private static Mutation Put(string key) => new() { Key = StoreRig.Text(key), Value = StoreRig.Text("v") };

    private static Request Keyed(ulong sequence, ulong stamp)
    {
        Request write = StoreRig.WriteRequest(Put("a"));
        write.Write.Identity = new() { Session = IdempotencyKeys.Session, Sequence = sequence, Stamp = stamp };
        return write;
    }

    private Request Hold(ulong sequence)
    {
        var id = new TransactionId { Session = StoreRig.Text("0123456789abcdef"), Sequence = sequence, Stamp = _now };
        var step = new TransactionStep { Transaction = id, Key = StoreRig.Text("x"), Mutations = { Put("a") } };
        step.Identity = new WriteIdentity { Session = id.Session, Sequence = sequence + 1, Stamp = _now };
        (step.Kind, step.PatienceMs) = (StepKind.Hold, 60_000);
        return new Request { Step = step, Wait = new KeyWait() };
    }

    private int[] CountRows() => [.. new[] { ColumnFamily.Data, ColumnFamily.Aux, ColumnFamily.Meta }.Select(family =>
    {
        using IEngineIterator rows = _rig.Engine.Iterate(family, new byte[1], null);
        int count = 0;
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            count++;
        }

        return count;
    })];
}
