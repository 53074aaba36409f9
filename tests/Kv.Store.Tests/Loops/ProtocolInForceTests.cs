using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Store.Meta;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Loops;

public sealed class ProtocolInForceTests : IDisposable
{
    private readonly MemoryEngine _engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));

    public void Dispose() => _engine.Dispose();

    /// <summary>Folders without a row are those of programs that knew one version.</summary>
    [Fact]
    public void FolderWithoutTheRow_IsOfTheOldestVersion_AlsoAfterANewerBinaryHasRun()
    {
        Assert.Equal(ProtocolVersion.Oldest, ProtocolInForce.Load(_engine).Current);
        Write(batch => batch.Put(ColumnFamily.Meta, MetaKeys.Life(new Incarnation(3)), new byte[18]));
        Assert.Equal(ProtocolVersion.Oldest, ProtocolInForce.Load(_engine).Current);
        Write(static batch => ProtocolInForce.Add(batch, 0));
        Assert.Equal(ProtocolVersion.Oldest, ProtocolInForce.Load(_engine).Current);
        Write(static batch => batch.Put(ColumnFamily.Meta, MetaKeys.Protocol, [9, 1, 0, 0, 0]));
        Assert.Throws<MalformedDataException>(() => ProtocolInForce.Load(_engine));
    }

    [Fact]
    public void WhatIsHeard_CountsOnceItIsDurable_AndNeverFalls()
    {
        var protocol = new ProtocolInForce(3, newest: 6);
        protocol.Hear(5);
        protocol.Hear(4);
        protocol.Hear(7);
        Assert.Equal(3U, protocol.Current);
        Assert.True(protocol.HasNews);
        uint version = 0;
        Write(batch => version = protocol.AddNews(batch));
        Assert.Equal(3U, protocol.Current);
        protocol.OnDurable(version);
        Assert.Equal(5U, protocol.Current);
        Assert.False(protocol.HasNews);
        Assert.Equal(5U, ProtocolInForce.Load(_engine, newest: 6).Current);
        protocol.Hear(4);
        Assert.False(protocol.HasNews);
    }

    /// <summary>Two stores talk when both know what is in force, as either has heard it.</summary>
    [Theory]
    [InlineData(3, 5, 3, 0, 0)]
    [InlineData(4, 5, 4, 0, 0)]
    [InlineData(3, 5, 4, 0, 0)]
    [InlineData(4, 5, 3, 0, 2)]
    [InlineData(4, 5, 3, 4, 0)]
    [InlineData(5, 5, 3, 4, 2)]
    [InlineData(3, 4, 5, 6, 1)]
    [InlineData(5, 5, 5, 6, 0)]
    public void Store_TalksToThoseThatKnowWhatIsInForce(
        uint current, uint newest, uint otherInForce, uint otherNewest, int tooOld)
    {
        string? refusal =
            new ProtocolInForce(current, newest).WhyNotWith(new StoreId(1), new StoreId(2), otherInForce, otherNewest);
        Assert.Equal(tooOld == 0, refusal is null);
        Assert.EndsWith(
            tooOld == 0 ? "" : $"upgrade store {tooOld}", refusal ?? "", StringComparison.Ordinal);
    }

    private void Write(Action<IEngineBatch> fill)
    {
        using IEngineBatch batch = _engine.NewBatch();
        fill(batch);
        _engine.Write(batch, sync: true);
    }
}
