using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Server.Folder;
using Kv.Store;
using Kv.Testing.Files;

namespace Kv.Server.Tests;

public sealed class FolderMetaTests
{
    /// <summary>It may hold values that this program would take for damage.</summary>
    [Fact]
    public void FolderOfANewerProtocol_IsRefusedByName()
    {
        using var engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        var meta = new FolderMeta(engine);
        Assert.Equal(ProtocolVersion.Oldest, meta.LoadProtocol().Current);
        using (IEngineBatch batch = engine.NewBatch())
        {
            ProtocolInForce.Add(batch, ProtocolVersion.Newest + 1);
            engine.Write(batch, sync: true);
        }

        StartException refused = Assert.Throws<StartException>(meta.LoadProtocol);
        Assert.Contains($"supports up to {ProtocolVersion.Newest}", refused.Message, StringComparison.Ordinal);
    }
}
