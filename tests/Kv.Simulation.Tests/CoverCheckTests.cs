using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Simulation.Checks;
using Kv.Store.Meta;
using Kv.Testing.Files;

namespace Kv.Simulation.Tests;

[Sweep]
public sealed class CoverCheckTests
{
    private static readonly byte[] Middle = [2, (byte)'m'];

    /// <summary>Apply has paused between writing a split and publishing it, and a snapshot has the left part.</summary>
    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void PartOfAnUnpublishedSplit_LeavesAGap_OnlyIfTheEngineLacksTheOther(bool hasRightPart, int gaps)
    {
        RegionDescriptor whole = Region(2, KeySpace.SystemStart, KeySpace.UserEnd, version: 1);
        RegionDescriptor left = Region(2, KeySpace.SystemStart, Middle, version: 2);
        RegionDescriptor right = Region(3, Middle, KeySpace.UserEnd, version: 2);
        using var engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        using IEngineBatch batch = engine.NewBatch();
        StoreMeta.AddBirths(batch, hasRightPart ? [left, right] : [left]);
        engine.Write(batch, sync: true);
        List<string> problems = [];
        var cover = new CoverCheck(problems.Add);
        cover.Note(whole);

        PublicationCheck.RangesAhead(engine, id => id == whole.Id ? whole : null).ForEach(cover.Note);
        cover.Note(left);
        cover.Check();

        Assert.Equal(gaps, problems.Count);
    }

    private static RegionDescriptor Region(ulong id, byte[] start, byte[] end, ulong version) =>
        new(new RegionId(id), start, end, new Epoch { ConfVersion = 1, Version = version }, []);
}
