using Kv.Protocol.Raft.V1;
using Kv.Server.Peer;

namespace Kv.Server.Tests;

public class EnvelopeJoinTests
{
    [Fact]
    public void RowsOfAppends_KeepTheirOrder_AndNoMessageOvertakesThem()
    {
        AppendRows first = new();
        AppendRows second = new() { Payloads = { Google.Protobuf.ByteString.Empty } };
        var join = new EnvelopeJoin(new StoreEnvelope { Appends = { first } });

        Assert.True(join.TryAdd(new StoreEnvelope { Appends = { second } }));
        Assert.False(join.TryAdd(new StoreEnvelope { Messages = { new RaftMessage() } }));
        Assert.Equal([first, second], join.Envelope.Appends);
    }

    [Fact]
    public void RaftMessages_GoTogether_InTheirOrder_AndTheEnvelopesStayAsTheyWere()
    {
        StoreEnvelope first = Messages(1, 2);
        StoreEnvelope second = Messages(3);
        second.Notices.Add(new RegionNotice { RegionId = 9 });
        second.Frame = 8;
        var join = new EnvelopeJoin(first);

        Assert.True(join.TryAdd(second));

        Assert.Equal([1UL, 2UL, 3UL], join.Envelope.Messages.Select(static message => message.RegionId));
        Assert.Equal(9UL, Assert.Single(join.Envelope.Notices).RegionId);
        Assert.Equal((5UL, 8UL), (join.Envelope.Life, join.Envelope.Frame));
        Assert.Equal((2, 1), (first.Messages.Count, second.Messages.Count));
    }

    [Fact]
    public void Heartbeat_StaysBeforeTheMessagesThatFollowIt()
    {
        StoreEnvelope first = Messages(1);
        first.Heartbeat = new StoreHeartbeat { WallTime = 7 };
        var join = new EnvelopeJoin(first);

        Assert.True(join.TryAdd(Messages(2)));
        Assert.Equal((7UL, 2), (join.Envelope.Heartbeat.WallTime, join.Envelope.Messages.Count));
    }

    /// <summary>The receiver would do what follows before what came first.</summary>
    [Fact]
    public void WhatWouldOvertake_GoesByItself()
    {
        StoreEnvelope notice = Messages(1);
        notice.Notices.Add(new RegionNotice());
        Assert.False(new EnvelopeJoin(notice).TryAdd(Messages(2)));

        StoreEnvelope heartbeat = Messages(2);
        heartbeat.Heartbeat = new StoreHeartbeat();
        Assert.False(new EnvelopeJoin(Messages(1)).TryAdd(heartbeat));

        StoreEnvelope marks = Messages(2);
        marks.Held = new StoreMark();
        Assert.False(new EnvelopeJoin(Messages(1)).TryAdd(marks));

        StoreEnvelope otherLife = Messages(2);
        otherLife.Life = 6;
        Assert.False(new EnvelopeJoin(Messages(1)).TryAdd(otherLife));
    }

    private static StoreEnvelope Messages(params ulong[] regions)
    {
        var envelope = new StoreEnvelope { Life = 5, Frame = 3 };
        envelope.Messages.Add(regions.Select(static region => new RaftMessage { RegionId = region }));
        return envelope;
    }
}
