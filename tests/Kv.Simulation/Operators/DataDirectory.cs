using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol.V1;
using Kv.Store.Meta;
using Kv.Testing.Files;

namespace Kv.Simulation.Operators;

/// <summary>What a machine's disk holds, and what the checks know of it.</summary>
internal sealed class DataDirectory
{
    private DataDirectory(MemoryFileSystem files, SimEngineDisk engine)
    {
        Files = files;
        Engine = engine;
    }

    public MemoryFileSystem Files { get; }

    public SimEngineDisk Engine { get; }

    /// <summary>Null = it has not served yet.</summary>
    public StoreBook? Owner { get; set; }

    /// <summary>Another directory of the same store may be newer.</summary>
    public bool IsCopy { get; set; }

    /// <summary>The cluster counts on this directory.</summary>
    public bool IsIntact => Owner is { IsGivenUp: false } && !IsCopy;

    public static DataDirectory Empty()
    {
        var files = new MemoryFileSystem();
        return new DataDirectory(files, new SimEngineDisk(files));
    }

    /// <summary>A snapshot of the volume, also while its store runs.</summary>
    public DataDirectory Copy()
    {
        MemoryFileSystem files = Files.Clone();
        return new DataDirectory(files, Engine.CopyOn(files)) { Owner = Owner, IsCopy = true };
    }

    /// <summary>Whether its store would call that machine's store at its present address.</summary>
    public bool Knows(Machine other)
    {
        using MemoryEngine engine = MemoryEngine.Open(Engine.CopyOn(Files));
        return engine.Get(ColumnFamily.Meta, MetaKeys.KnownStore(other.Directory.Owner!.Id)) is { } known
            && StoreInfo.Parser.ParseFrom(known).PeerAddress == other.PeerAddress;
    }

    public void Leave(bool losesPower, DeterministicRandom random)
    {
        if (losesPower)
        {
            Files.Crash(random);
            Engine.PowerCut(random);
        }
        else
        {
            Files.KillProcess();
            Engine.ProcessKill(random);
        }
    }
}
