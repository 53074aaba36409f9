using System.Diagnostics;

namespace Kv.Cluster.Tests;

/// <summary>
/// Starts programs as the stores are started. Linux divides the CPU among sessions first: a build in the session of the
/// tests would take its time from their clients alone, while every store has a share of its own.
/// </summary>
internal static class OwnSession
{
    /// <summary>
    /// setsid becomes the program, so the process id is the program's. Tests that a script runs in the background
    /// inherit an ignored SIGINT, or SIGHUP under nohup, and the program must not.
    /// </summary>
    public static ProcessStartInfo Of(string program, IEnumerable<string> arguments) =>
        new("setsid", ["env", "--default-signal=INT,HUP", program, .. arguments]);
}
