using Google.Protobuf;
using Kv.Base;
using Kv.Client.Admin;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Races;

/// <summary>Splits a region between keys in use, transfers the leaders of both halves, and merges them again.</summary>
internal sealed class RegionCycle(KvAdmin admin, DeterministicRandom random)
{
    private int _completed;

    public int Completed => Volatile.Read(ref _completed);

    public string LastError { get; private set; } = "none";

    /// <summary>Chooses the step by the cluster's regions, since a failed one may have taken effect.</summary>
    public async Task StepAsync(string splitKey, CancellationToken token)
    {
        try
        {
            await Task.Delay(100, token);
            RegionStatus[] regions = [.. (await admin.RegionsAsync(token)).Where(static one => !one.System)];

            // The first regions of the cluster have bounds of one byte.
            int right = Array.FindIndex(regions, static one => one.Region.StartKey.Length > 1);
            if (right < 1)
            {
                await admin.SplitRegionAsync(new() { SplitKeys = { ByteString.CopyFromUtf8(splitKey) } }, token);
                return;
            }

            ulong[] halves = [regions[right - 1].Region.Id, regions[right].Region.Id];
            int store = random.Next(Connections.Stores);
            foreach (ulong half in halves)
            {
                await admin.TransferLeaderAsync(half, (ulong)(store++ % Connections.Stores) + 1, token);
            }

            int from = random.Next(halves.Length);
            await admin.MergeRegionsAsync(new() { RegionId = halves[from], IntoRegionId = halves[1 - from] }, token);
            Interlocked.Increment(ref _completed);
        }
        catch (Exception e) when (Connections.IsCallError(e))
        {
            LastError = e.Message;
        }
    }
}
