// Owns the check that keeps a store from starting in an open cluster that its settings do not allow (Access law).
// Invariant: a directory that no such store has served yet is rejected before anything in it changes.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.RocksDb;
using Kv.Protocol.Access;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Kv.Store.Access;

namespace Kv.Server.Folder;

internal static class OpenClusterCheck
{
    /// <summary>Saves later starts the second opening of the engine. The engine's own policy always decides.</summary>
    private const string PassedName = "ACCESS-ON";

    /// <summary>Reads the engine without changing it.</summary>
    /// <exception cref="StartException">The cluster is open.</exception>
    public static void RunBeforeOpening(string directory)
    {
        if (File.Exists(Path.Combine(directory, PassedName)))
        {
            return;
        }

        try
        {
            using ReadOnlyEngine engine = ReadOnlyEngine.Open(Path.Combine(directory, DataFolder.EngineName));
            Run(directory, engine);
        }
        catch (Exception e) when (e is EngineException or InvalidProtocolBufferException or MalformedDataException)
        {
            // The real opening repairs or reports it, and the check then runs again.
        }
    }

    /// <exception cref="StartException">The cluster is open.</exception>
    public static void Run(string directory, IEngineReader engine)
    {
        string tokenPath = Path.Combine(directory, Tokens.StoreFile);
        var policy = new LocalPolicy();
        policy.Load(engine, File.Exists(tokenPath) ? File.ReadAllText(tokenPath).Trim() : null);
        FoundingRecord founding = FolderMeta.LoadFounding(engine);
        bool isOpen = founding.Step switch
        {
            FoundingStep.None when FolderMeta.LoadIdentity(engine).ClusterId == 0 => false,
            FoundingStep.Planned => founding.Plan.Policy is null,
            _ => policy.Current.Mode != AccessMode.On,
        };
        if (isOpen)
        {
            throw new StartException(ExitCode.Configuration, OpenClusters.WhyNotStart("this store"));
        }
    }

    /// <summary>Notes the mode of a policy that is on disk.</summary>
    public static void Note(string directory, AccessMode mode)
    {
        string passed = Path.Combine(directory, PassedName);
        if (mode != AccessMode.On)
        {
            File.Delete(passed);
        }
        else if (!File.Exists(passed))
        {
            File.WriteAllBytes(passed, []);
        }
    }
}
