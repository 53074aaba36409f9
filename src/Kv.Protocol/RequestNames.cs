using System.Text.Json;
using Kv.Protocol.V1;

namespace Kv.Protocol;

/// <summary>What a request does, for metrics, logs and traces.</summary>
public enum RequestKind
{
    Get,
    MultiGet,
    Scan,
    Put,
    Delete,
    Write,
    Prepare,
    Commit,
    Resolve,
    View,
    Routes,
    Watch,
    Other,
}

/// <summary>The names of requests and errors in metrics, logs and traces.</summary>
public static class RequestNames
{
    /// <summary>The reason for a retry that every view causes. Metrics do not count it as an error.</summary>
    public const string ViewIsPending = "the region has not come to the view yet";

    public static RequestKind KindOf(Request request) => request.CommandCase switch
    {
        Request.CommandOneofCase.Get => RequestKind.Get,
        Request.CommandOneofCase.MultiGet => RequestKind.MultiGet,
        Request.CommandOneofCase.Scan => RequestKind.Scan,
        Request.CommandOneofCase.Write => request.Write.Mutations switch
        {
            [{ Kind: MutationKind.Put or MutationKind.PutExpiring or MutationKind.PutKeepingTtl }] => RequestKind.Put,
            [{ Kind: MutationKind.Delete }] => RequestKind.Delete,
            _ => RequestKind.Write,
        },
        Request.CommandOneofCase.Step => request.Step.Kind switch
        {
            StepKind.Hold => RequestKind.Prepare,
            StepKind.Decide => RequestKind.Commit,
            _ => RequestKind.Resolve,
        },
        Request.CommandOneofCase.View or Request.CommandOneofCase.ViewPage => RequestKind.View,
        Request.CommandOneofCase.Routes => RequestKind.Routes,
        Request.CommandOneofCase.Changes => RequestKind.Watch,
        _ => RequestKind.Other,
    };

    /// <summary>The value's name in snake case. Allocates nothing.</summary>
    public static string Of<T>(T value)
        where T : struct, Enum => Names<T>.All[value];

    /// <summary>The name of the field that is set in the error; the inner one, where there is one.</summary>
    public static string Of(RegionError error) => error switch
    {
        { ServerIsBusy.DiskFull: not null } => "disk_full",
        { NotReady.DataDamaged: not null } => "data_damaged",
        { InvalidRequest.ReadOnly: true } => "read_only",
        { InvalidRequest.Denied: not Denial.None } => "denied",
        { ServerIsBusy.UserLimit: true } => "user_limit",
        _ => Of(error.KindCase),
    };

    private static class Names<T>
        where T : struct, Enum
    {
        public static readonly Dictionary<T, string> All = Enum.GetValues<T>().ToDictionary(
            static value => value, static value => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString()));
    }
}
