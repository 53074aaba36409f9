using Kv.Os;

namespace Kv.Ctl.Commands;

/// <summary>Stops a command that cannot work on this system, before it has done anything.</summary>
internal static class PlatformNeeds
{
    public static void RequireStore(string command)
    {
        if (!ThisSystem.CanRunStore)
        {
            throw CtlException.Failure($"'{command}' needs RocksDB, which has no library for {ThisSystem.Platform}");
        }
    }

    public static void RequireGuard(string command)
    {
        if (!ThisSystem.Processes.CanGuardCommands)
        {
            throw CtlException.Failure(
                $"'{command}' needs Linux, to end every process of the command; use the client library's locks");
        }
    }
}
