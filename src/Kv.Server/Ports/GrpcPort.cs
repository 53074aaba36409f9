using System.Diagnostics.Metrics;
using System.Net;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Server.Admission;
using Kv.Server.Hosting;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Ports;

/// <summary>One listening address with the services that answer on it, and its limits. Services of different trust go
/// on different ports.</summary>
internal sealed record GrpcPort
{
    /// <summary>Port 0 takes a free one; see <see cref="GrpcListener.BoundEndPoint"/>.</summary>
    public required IPEndPoint EndPoint { get; init; }

    /// <summary>What logs and metrics call it.</summary>
    public string Name { get; init; } = "grpc";

    public required IReadOnlyList<GrpcService> Services { get; init; }

    /// <summary>The method that a framed stream calls; null = the port serves only gRPC.</summary>
    public string? FramedPath { get; init; }

    /// <summary>Rejects the requests that belong to the store's other ports; null = there are none.</summary>
    public PortGuide? Guide { get; init; }

    /// <summary>Serves the connections that speak HTTP/1.1; null = they are rejected.</summary>
    public ConnectionDelegate? Http1 { get; init; }

    /// <summary>Serves the HTTP/2 requests that are not gRPC; null = they are rejected.</summary>
    public RequestDelegate? OtherRequests { get; init; }

    /// <summary>Whether clients may ask which services there are and what their messages look like.</summary>
    public bool HasReflection { get; init; }

    /// <summary>Largest request message, before and after decompression; a larger one ends its call with
    /// RESOURCE_EXHAUSTED.</summary>
    public int ReceiveMessageBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>Bytes that the client of one call may send before the server has read them.</summary>
    public int StreamWindowBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>What a connection receives before it is parsed. No reservation covers it.</summary>
    public int ReadAheadBytes { get; init; } = 1024 * 1024;

    /// <summary>The setting of <see cref="ReceiveMessageBytesMax"/>; null = it has none.</summary>
    public string? MessageLimitSetting { get; init; }

    /// <summary>Limits what all calls together hold.</summary>
    public CallAdmission Admission { get; init; } = CallAdmission.WithDefaults();

    /// <summary>Connections at once. For a further one an idle one is closed, or else the new one.</summary>
    public int ConnectionsMax { get; init; } = 10_000;

    /// <summary>How long a new connection may stay silent before it is closed.</summary>
    public TimeSpan FirstBytesTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>For tests, which take the network away; null in every other life.</summary>
    public HostSwitch? Switch { get; init; }

    /// <summary>Makes the meters of its Kestrel; null = its host does.</summary>
    public IMeterFactory? Meters { get; init; }

    /// <summary>Null is h2c: HTTP/2 in the clear, by prior knowledge.</summary>
    public PortTls? Tls { get; init; }
}

/// <summary>A service for a port: its contract, and how protoc's code binds its methods to an object.</summary>
internal sealed record GrpcService(ServiceDescriptor Descriptor, Action<ServiceBinderBase> Bind)
{
    /// <summary>Whether its handlers admit the messages of their streams themselves.</summary>
    public bool AdmitsMessages { get; init; }
}
