using Kv.Protocol.V1;

namespace Kv.Server.Http.Api;

/// <summary>Reads what a request expects of a key.</summary>
internal static class JsonConditions
{
    public static readonly string[] Fields = ["revision", "revision_string", "value", "value_encoding", "absent"];

    public static Expectation Read(JsonFields condition) =>
        (RevisionOf(condition), condition.Bytes("value"), condition.Flag("absent")) switch
        {
            ({ } revision, null, false) => new() { Revision = (ulong)revision },
            (null, { } value, false) => new() { Value = value },
            (null, null, true) => new() { Absent = true },
            _ => throw condition.Error("a check takes one of revision, value and absent"),
        };

    public static long? RevisionOf(JsonFields condition) =>
        (condition.Revision("revision"), condition.Revision("revision_string")) switch
        {
            ({ }, { }) => throw condition.Error("give only one of revision and revision_string"),
            var (number, text) => number ?? text,
        };
}
