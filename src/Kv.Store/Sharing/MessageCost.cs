using Google.Protobuf;
using Google.Protobuf.Collections;
using Kv.Protocol.V1;

namespace Kv.Store.Sharing;

/// <summary>
/// Estimates the memory of requests and responses: their bytes, the copies, and the objects around them.
/// </summary>
public static class MessageCost
{
    /// <summary>
    /// A request is received and decoded; a write is then encoded as a command, and again as an entry.
    /// </summary>
    public const int RequestCopies = 3;

    /// <summary>A response is built, and then encoded for its connection.</summary>
    public const int ResponseCopies = 2;

    /// <summary>The objects of one decoded mutation, key or other item of a request.</summary>
    public const int RequestItemBytes = 256;

    /// <summary>The objects of one row or result, per copy of the response.</summary>
    public const int ResponseItemBytes = 96;

    /// <summary>The objects of a request in flight, with a small response.</summary>
    public const int RequestBytes = 1_024;

    /// <summary>Up to this size a response is a part of <see cref="RequestBytes"/>.</summary>
    public const int SmallResponseBytes = 512;

    private const int RenewalBytesMax = 32 << 10;

    /// <summary>The memory of a decoded request, with its copies.</summary>
    public static long Of(Request request) => RequestBytes + TraceBytesOf(request) + request.CommandCase switch
    {
        Request.CommandOneofCase.Get => request.Get.Key.Length * RequestCopies,
        Request.CommandOneofCase.Write => Of(request.Write.Mutations),
        _ => ((long)request.CalculateSize() * RequestCopies) + ((long)ItemsOf(request) * RequestItemBytes),
    };

    /// <summary>The size of one copy of a response: exact where values are, and cheap where nothing is.</summary>
    public static long SizeOf(Response response) => ResponseItemBytes + response.ResultCase switch
    {
        Response.ResultOneofCase.Get => response.Get.Value.Length,
        Response.ResultOneofCase.Write when response.Write is { Results.Count: 0, Spans.Count: 0 } => 0,
        _ => response.CalculateSize() + ((long)ItemsOf(response) * ResponseItemBytes),
    };

    /// <summary>About the bytes of its keys and values. Gets, puts and scans are not encoded for that.</summary>
    public static long PayloadOf(IMessage message) => message switch
    {
        Request { Get: { } get } => get.Key.Length,
        Request { Write: { } write } => PayloadOf(write.Mutations),
        Response { Get: { } get } => get.Value.Length,
        Response { Write.Results.Count: 0 } => 0,
        Response { Scan: { } scan } => PayloadOf(scan),
        ScanResponse scan => PayloadOf(scan),
        _ => message.CalculateSize(),
    };

    /// <summary>Whether the request keeps a lock or a view alive, ends a transaction, or asks for routes.</summary>
    public static bool IsRenewal(Request request)
    {
        bool renews = request is { Routes: not null }
            or { Step.Kind: StepKind.Settle or StepKind.Forget or StepKind.Ask }
            or { Step.Kind: StepKind.Probe or StepKind.Conclude }
            or { Write.Mutations: [{ Kind: MutationKind.Touch }] }
            or { View.Kind: ViewStepKind.Keep or ViewStepKind.Close };
        return renews && request.CalculateSize() <= RenewalBytesMax;
    }

    private static long TraceBytesOf(Request request) =>
        ((long)request.Traceparent.Length + request.Tracestate.Length) * sizeof(char);

    private static long Of(RepeatedField<Mutation> mutations) =>
        (PayloadOf(mutations) * RequestCopies) + ((long)mutations.Count * RequestItemBytes);

    private static long PayloadOf(ScanResponse scan)
    {
        long bytes = scan.CountedBytes;
        for (int i = 0; i < scan.PackedRows.Count; i++)
        {
            bytes += scan.PackedRows[i].Length;
        }

        for (int i = 0; i < scan.Rows.Count; i++)
        {
            bytes += scan.Rows[i].Key.Length + scan.Rows[i].Value.Length;
        }

        return bytes;
    }

    private static long PayloadOf(RepeatedField<Mutation> mutations)
    {
        long bytes = 0;
        for (int i = 0; i < mutations.Count; i++)
        {
            Mutation one = mutations[i];
            bytes += one.Key.Length + one.Value.Length + one.EndKey.Length + (one.Expected?.Value.Length ?? 0);
        }

        return bytes;
    }

    private static int ItemsOf(Request request) => request.CommandCase switch
    {
        Request.CommandOneofCase.MultiGet => request.MultiGet.Keys.Count,
        Request.CommandOneofCase.Step => request.Step.Mutations.Count + request.Step.Spans.Count,
        Request.CommandOneofCase.Changes => Math.Max(0, request.Changes.Steps.Count - 1),
        Request.CommandOneofCase.ViewPage => request.ViewPage.Committed.Count + request.ViewPage.Keys.Count,
        _ => 0,
    };

    private static int ItemsOf(Response response) => response.ResultCase switch
    {
        Response.ResultOneofCase.Write => response.Write.Results.Count,
        Response.ResultOneofCase.Scan => response.Scan.PackedRows.Count > 0
            ? (int)response.Scan.Count
            : response.Scan.Rows.Count,
        Response.ResultOneofCase.MultiGet => response.MultiGet.Results.Count,
        Response.ResultOneofCase.ViewPage => response.ViewPage.Rows.Count,
        Response.ResultOneofCase.Changes => response.Changes.Changes.Count,
        Response.ResultOneofCase.Routes => response.Routes.Routes.Count,
        _ => 0,
    };
}
