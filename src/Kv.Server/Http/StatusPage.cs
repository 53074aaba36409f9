using System.Text;
using System.Text.Json;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Kv.Store;

namespace Kv.Server.Http;

/// <summary>The JSON of /status.</summary>
internal sealed class StatusPage(ServerOptions options, string folder, Readiness readiness, Func<ServingStore?> serving)
{
    public async Task<string> RenderAsync()
    {
        ServingStore? store = serving();
        StoreStatus? status = store is null ? null : await store.StatusAsync(TimeSpan.FromSeconds(1));
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartObject();
            json.WriteString("version", ProductVersion.Current);
            json.WriteString("runtime", Environment.Version.ToString());
            json.WriteNumber("processId", Environment.ProcessId);
            json.WriteString("state", readiness.WhyNotServing ?? "serving");
            json.WriteString("notReady", readiness.WhyNot);
            json.WriteString("clusterId", store?.Identity.Cluster.ToString());
            json.WriteNumber("storeId", store?.Identity.Self.Id ?? 0);
            json.WriteNumber("incarnation", store?.Identity.Self.Incarnation ?? 0);
            json.WriteString("client", options.ClientAddress);
            json.WriteString("peer", options.PeerAddress);
            json.WriteString("http", options.HttpAddress);
            json.WriteString("folder", folder);
            json.WriteString("engine", options.Engine == EngineKind.Memory ? "memory" : "rocksdb");
            if (store is not null && status is not null)
            {
                WriteStore(json, store, status);
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.ToArray()) + "\n";
    }

    private static void WriteStore(Utf8JsonWriter json, ServingStore store, StoreStatus status)
    {
        json.WriteStartObject("regions");
        json.WriteNumber("count", status.RegionCount);
        json.WriteNumber("led", status.LeaderCount);
        json.WriteNumber("leaderless", status.LeaderlessCount);
        json.WriteNumber("awake", status.AwakeCount);
        json.WriteStartArray("stopped");
        foreach ((ulong region, string reason) in status.Stopped)
        {
            json.WriteStartObject();
            json.WriteNumber("region", region);
            json.WriteString("reason", reason);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.WriteStartObject("log");
        json.WriteNumber("bytes", status.LogBytes);
        json.WriteNumber("bytesMax", status.LogBytesMax);
        json.WriteNumber("syncs", status.LogSyncCount);
        json.WriteEndObject();
        json.WriteNumber("protocol", status.ProtocolVersion);
        json.WriteNumber("placementStore", status.SystemLeaderStore);
        json.WriteNumber("commands", status.CommandCount);
        json.WriteNumber("leaseReads", status.LeaseReadCount);
        json.WriteNumber("indexReads", status.IndexReadCount);
        json.WriteNumber("diskReads", status.DiskReadCount);
        json.WriteNumber("proposalBytes", status.ProposalBytes);
        json.WriteNumber("droppedMessages", status.DroppedMessageCount);
        json.WriteNumber("heartbeatsWithheld", status.HeartbeatsWithheldCount);
        json.WriteNumber("freeBytes", store.FreeBytes);
    }
}
