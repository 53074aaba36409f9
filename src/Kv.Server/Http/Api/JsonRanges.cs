using Kv.Client;

namespace Kv.Server.Http.Api;

/// <summary>Reads a key range from a JSON object.</summary>
internal static class JsonRanges
{
    public static readonly string[] Fields =
        ["prefix", "prefix_encoding", "start", "start_encoding", "end", "end_encoding"];

    public static KvRange Read(JsonFields range)
    {
        range.RequireNotNull("prefix");
        return (range.Bytes("prefix"), range.Bytes("start"), range.Bytes("end")) switch
        {
            ({ } prefix, null, null) => KvRange.Prefix(prefix.Memory),
            (null, var start, var end) => new KvRange(start?.Memory ?? default, end?.Memory ?? default),
            _ => throw range.Error("give either prefix, or start and end"),
        };
    }
}
