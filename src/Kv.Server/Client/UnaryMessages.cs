using Kv.Protocol.V1;

namespace Kv.Server.Client;

/// <summary>Converts between the messages of unary calls and those of the pipeline.</summary>
internal static class UnaryMessages
{
    public static Request Of(GetRequest call) => new()
    {
        Get = new GetCommand
        {
            Key = call.Key,
            Mode = call.Mode,
            ExistsOnly = call.ExistsOnly,
            MaxStalenessMs = call.MaxStalenessMs,
        },
    };

    public static GetResponse ToGet(Response response) => response.Get is { } read
        ? new()
        {
            Found = read.Found,
            Value = read.Value,
            Revision = read.Revision,
            RegionTime = response.RegionTime,
            TtlMs = read.TtlMs,
        }
        : new() { RegionError = response.Error, RegionTime = response.RegionTime };

    public static WriteResponse ToWrite(Response response) => response.Write is { } written
        ? new()
        {
            Revision = written.Revision,
            RegionTime = response.RegionTime,
            Outcome = written.Outcome,
            Results = { written.Results },
            ResultsDropped = written.ResultsDropped,
        }
        : new() { RegionError = response.Error, RegionTime = response.RegionTime, Outcome = WriteOutcome.Error };
}
