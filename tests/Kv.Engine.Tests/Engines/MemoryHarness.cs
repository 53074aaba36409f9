using Kv.Base;
using Kv.Engine.Memory;
using Kv.Testing.Files;

namespace Kv.Engine.Tests.Engines;

public sealed class MemoryHarness : EngineHarness
{
    private readonly DictionaryFiles _files = new();
    private readonly ShortcutOptions? _shortcuts;
    private MemoryEngine _engine;

    public MemoryHarness(ShortcutOptions? shortcuts = null)
    {
        _shortcuts = shortcuts;
        Disk = new SimEngineDisk(_files);
        _engine = Open();
    }

    public SimEngineDisk Disk { get; }

    public override IEngine Engine => _engine;

    public override string NewPath(string kind) => $"/{kind}-{NextName()}";

    public override void DamageFile(string path) => _files.Damage(path);

    public override void Damage(string firstKey, string lastKey, ColumnFamily family = ColumnFamily.Data) =>
        Disk.Damage(family, Bytes.Of(firstKey), Bytes.Of(lastKey));

    public override void Restart()
    {
        _engine.Dispose();
        _engine = Open();
    }

    public override void Kill(DeterministicRandom random)
    {
        Disk.ProcessKill(random);
        _engine = Open();
    }

    // The disk knows by itself what is durable; that is the model.
    public override void NoteDurable()
    {
    }

    public override void PowerCut(DeterministicRandom random)
    {
        Disk.PowerCut(random);
        _engine = Open();
    }

    public override void Checkpoint(string folder) => Disk.Checkpoint(folder);

    public override IEngine OpenCheckpoint(string folder) =>
        MemoryEngine.Open(
            Disk.OpenCheckpoint(folder) ?? throw new InvalidOperationException($"no checkpoint {folder}"));

    public override void Dispose() => _engine.Dispose();

    private MemoryEngine Open() => _shortcuts?.OpenEngine(Disk) ?? MemoryEngine.Open(Disk);
}
