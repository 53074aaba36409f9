using System.Globalization;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>A slow request in one line, for the log and the debug bundle.</summary>
public static class SlowRequestText
{
    public static string Of(SlowRequest request) =>
        $"{request.Operation}{(request.RegionId == 0 ? "" : $" in region {request.RegionId}")} from {request.Caller} "
        + $"took {Ms(request.Timing.Stages.Sum(static stage => stage.Nanoseconds))}: "
        + string.Join(", ", request.Timing.Stages.Select(static stage => $"{stage.Name} {Ms(stage.Nanoseconds)}"))
        + (request.Error.Length == 0 ? "" : $"; failed with {request.Error}")
        + (request.User.Length == 0 ? "" : $"; user {request.User}")
        + (request.TraceId.Length == 0 ? "" : $"; trace {request.TraceId}");

    private static string Ms(long nanoseconds) =>
        string.Create(CultureInfo.InvariantCulture, $"{nanoseconds / 1e6:0.0} ms");
}
