using Google.Protobuf;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Overload;

/// <summary>What the callers of a flood do with their responses.</summary>
internal enum Reader
{
    Quick,
    Slow,
    Gone,
}

/// <summary>One kind of request, which many callers send at once.</summary>
/// <param name="Call">A gRPC method such as kv.v1.Kv/Get, or an HTTP route such as GET /v1/scan.</param>
/// <param name="Shape">What makes it heavy.</param>
/// <param name="Body">The message or the HTTP body, of one of a few variants.</param>
internal sealed record Load(string Call, string Shape, Func<Dataset, int, byte[]>? Body)
{
    public bool IsHttp => Call.Contains(' ', StringComparison.Ordinal);

    /// <summary>Any store serves it.</summary>
    public bool IsRouted => IsHttp || Call.Contains("Gateway", StringComparison.Ordinal)
        || Call is "kv.v1.Kv/Transact" or "kv.v1.Kv/Watch";

    public bool IsPipeline => Call == "kv.v1.Kv/Pipeline";

    public bool IsMultiplex => Call == "kv.v1.Gateway/Multiplex";

    public bool NeedsAdministrator => Command == Request.CommandOneofCase.WriteMode;

    public bool IsForPeers => Call.StartsWith("raft.", StringComparison.Ordinal)
        || Call.StartsWith("placement.", StringComparison.Ordinal);

    /// <summary>Its responses never end, so a quick reader leaves after a while.</summary>
    public bool IsEndless => Call.Contains("watch", StringComparison.OrdinalIgnoreCase);

    /// <summary>Field 1 of its responses is region_error.</summary>
    public bool HasRegionErrors =>
        Call.StartsWith("kv.v1.Kv/", StringComparison.Ordinal) && !IsPipeline && Call != "kv.v1.Kv/Watch";

    /// <summary>What follows the route's path in the URL.</summary>
    public string Suffix { get; init; } = "";

    public int Callers { get; init; } = 256;

    /// <summary>That the gRPC callers share.</summary>
    public int Connections { get; init; } = 8;

    /// <summary>A header that each request carries.</summary>
    public string? Baggage { get; init; }

    /// <summary>How often each caller sends.</summary>
    public int Rounds { get; init; } = 1;

    /// <summary>Each request has a new idempotency key, so that its region has to remember the outcome.</summary>
    public bool HasIdempotencyKeys { get; init; }

    /// <summary>A store that is not flooded stands still for the first seconds, and then has to catch up.</summary>
    public bool FreezesFollower { get; init; }

    /// <summary>Its transactions read the keys that the others of its flood write.</summary>
    public bool MayConflict { get; init; }

    public bool NeedsViewHandle { get; init; }

    /// <summary>Bodies that differ, as by their keys.</summary>
    public int Variants { get; init; } = 1;

    /// <summary>In the message of a pipeline or a Multiplex.</summary>
    public int RequestCount { get; init; } = 1;

    /// <summary>Whether its one request gets a response for each page.</summary>
    public bool IsScanStream => Call == "kv.v1.Gateway/ScanStream";

    public Request.CommandOneofCase Command { get; init; }

    public MutationKind? Kind { get; init; }

    /// <summary>Slow and vanished readers matter only where a body or a response is large.</summary>
    public bool HasAllReaders { get; init; }

    /// <summary>It replaces the large values, which are loaded again afterwards.</summary>
    public bool ReplacesValues { get; init; }

    /// <summary>The input is beyond this limit, which the rejection has to name; null = it is within all.</summary>
    public string? Limit { get; init; }

    public static Load Of(string call, string shape, IMessage message) =>
        new(call, shape, (_, _) => message.ToByteArray());

    /// <summary>Each caller sends one message with so many requests.</summary>
    public static Load Pipeline(
        Request.CommandOneofCase command, string shape, int count, Func<Dataset, int, Request> request)
    {
        return new Load("kv.v1.Kv/Pipeline", shape, Body) { Command = command, RequestCount = count, Callers = 16 };

        byte[] Body(Dataset data, int variant)
        {
            var message = new PipelineRequest();
            for (int i = 0; i < count; i++)
            {
                message.Requests.Add(request(data, (variant * count) + i));
                message.Requests[i].Id = (ulong)i + 1;
            }

            return message.ToByteArray();
        }
    }
}
