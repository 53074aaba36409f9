using System.Collections.Concurrent;
using Kv.Os;

namespace Kv.Server.Tests;

/// <summary>Free loopback ports, below the range that outgoing connections take theirs from.</summary>
internal static class TestPorts
{
    private static readonly ConcurrentQueue<IDisposable> Claims = [];

    public static string[] Addresses(int count)
    {
        var addresses = new List<string>();
        for (int tries = 0; addresses.Count < count; tries++)
        {
            Assert.True(tries < 1_000, "no free ports");
            int port = Random.Shared.Next(11_000, 32_000);
            if (LoopbackPort.TryClaim(port) is { } claim)
            {
                Claims.Enqueue(claim);
                addresses.Add($"127.0.0.1:{port}");
            }
        }

        return [.. addresses];
    }
}
