// Owns the question whether engine and raft log are what they were when they last ran together (Tick law). It is asked
// at every start before anything is deleted, finished or served.
using System.Text;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Store.Meta;

namespace Kv.Store.Lives;

internal static class FolderCheck
{
    /// <summary>
    /// What is missing or older than it was; null when both are what they were. An ordinary crash or power cut never
    /// shows here: each side was durable before the other named it.
    /// </summary>
    /// <param name="engine">What it holds now.</param>
    /// <param name="log">The raft log beside it.</param>
    /// <param name="found">Its list of files as the open found it; the default value = nothing is known of it.</param>
    public static string? WhyNotTogether(IEngineReader engine, ISharedLog log, EngineManifest found = default)
    {
        if (engine.Get(ColumnFamily.Meta, MetaKeys.Loss) is { } loss)
        {
            return Encoding.UTF8.GetString(loss);
        }

        EngineTick tick = EngineTick.Read(engine);
        if (tick.Number < log.EngineTick)
        {
            return $"the engine is older than the raft log: it is at tick {tick.Number}, the log knows of "
                + $"{log.EngineTick}; a file of engine/ is missing or corrupt, or an older copy";
        }

        if (found.IsOlderThan(tick.Manifest))
        {
            return $"the engine has forgotten files that it held: its manifest {found.Number} has {found.Bytes} bytes, "
                + $"and manifest {tick.Manifest.Number} had {tick.Manifest.Bytes}; it was truncated, or is an older "
                + "copy";
        }

        if (tick.Number == 0)
        {
            // Written before there were ticks.
            return null;
        }

        return tick.LogId != log.LogId ? "the raft log is not the one that this engine ran with"
            : log.LastFrame < tick.Frame
                ? $"the raft log ends at frame {log.LastFrame}, and held frame {tick.Frame} durably; a file of log/ is "
                    + "missing, or an older copy"
            : null;
    }
}
