namespace Kv.Engine.Tests.Engines;

/// <summary>The features of RocksDB that would change what an open snapshot sees are off (Drop law).</summary>
public sealed class SnapshotOptionsTests
{
    [Fact]
    public void OptionsInEffect_LeaveSnapshotsAlone()
    {
        using var h = new RocksDbHarness();
        string file = Directory.GetFiles(h.Folder, "OPTIONS-*").Max(StringComparer.Ordinal)!;
        ILookup<string, string> options = File.ReadLines(file).Select(static line => line.Trim().Split('=', 2))
            .ToLookup(static parts => parts[0], static parts => parts[^1]);

        (string Name, string Value)[] required =
        [
            ("compaction_filter", "nullptr"), ("compaction_filter_factory", "nullptr"),
            ("compaction_style", "kCompactionStyleLevel"), ("inplace_update_support", "false"),
            ("unordered_write", "false"), ("allow_ingest_behind", "false"), ("prefix_extractor", "nullptr"),
        ];
        Assert.All(required, one => Assert.Equal([one.Value], options[one.Name].Distinct()));
    }
}
