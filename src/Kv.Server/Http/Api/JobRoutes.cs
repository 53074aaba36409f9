using System.Diagnostics;
using System.Text.Json;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Client.Queues;
using Kv.Protocol.V1;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>The route on which workers wait for jobs, and the ops of producers and workers.</summary>
internal static class JobRoutes
{
    public static readonly string[] EnqueueFields =
        ["op", "queue", "id", "value", "value_encoding", "delay_ms", "traceparent"];

    private const int TraceparentLength = 55;

    private static readonly KvWorkerOptions Defaults = new();

    public static async Task PollAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync(
            "queue", "count", "attempts_max", "claim_ttl_ms", "retry_delay_ms", "retry_delay_max_ms");
        string queue = body.RequiredText("queue");
        KvWorkerOptions options = JobHandle.OptionsOf(
            body.Number("attempts_max", 1) ?? Defaults.AttemptsMax,
            body.Number("claim_ttl_ms", 1) ?? (long)Defaults.ClaimTimeToLive.TotalMilliseconds,
            body.Number("retry_delay_ms", 0) ?? (long)Defaults.RetryDelay.TotalMilliseconds,
            body.Number("retry_delay_max_ms", 0) ?? (long)Defaults.RetryDelayMax.TotalMilliseconds);
        int count = (int)Math.Min(body.Number("count", 1) ?? 1, JobSearch.OffersMax);
        if (request.Text("wait_ms") is null)
        {
            throw GatewayException.Invalid("the parameter wait_ms is missing");
        }

        using CancellationTokenSource patience = request.NewPatience();
        List<OfferedJob> offers =
            await request.Router.JobSearches.PollAsync(request.Call, queue, count, patience.Token);
        var rules = new JobRules(new QueueKeys(queue), options, request.Call.Clock);
        await request.Http.RespondAsync(json => json.WriteObjects("offers", offers, offer =>
        {
            var key = ByteString.CopyFrom(offer.Row.Key.Span);
            var job = new JobHandle(queue, key, offer.Row.Revision, offer.IsExcused, LockProtocol.DrawMark(), options);
            json.WriteString("job", job.ToString());
            json.WriteBoolean("alone", rules.WantsAlone(offer));
        }));
    }

    /// <summary>The caller draws the id, so that all copies of its request put the same key.</summary>
    public static Mutation ToPut(JsonFields job)
    {
        string id = job.RequiredText("id");
        long sentMs = QueueKeys.IsId(id) ? QueueKeys.ReadyMsOf(id, dueMs: 0) : long.MaxValue;
        if (sentMs > DateTimeOffset.MaxValue.AddYears(-100).ToUnixTimeMilliseconds())
        {
            throw job.Error("id is 32 lower-case hex digits: 12 of the Unix time in ms, and 20 random ones");
        }

        string? trace = job.Text("traceparent");
        if (trace is not null && (trace.Length != TraceparentLength || !ActivityContext.TryParse(trace, null, out _)))
        {
            throw job.Error("traceparent is not a W3C trace context");
        }

        TimeSpan delay = JobHandle.TimeOf(job.Number("delay_ms", 0) ?? 0);
        string key = new QueueKeys(job.RequiredText("queue"))
            .OfNewJob(id, DateTimeOffset.FromUnixTimeMilliseconds(sentMs), delay);
        byte[] value = JobRecord.New(job.RequiredBytes("value").Memory, trace).ToBytes();
        return new Mutation { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value) };
    }

    /// <summary>One call of a worker.</summary>
    public static IndependentCall<ResultLine> ToCall(string op, JsonFields fields, JobSearches searches)
    {
        (string handle, bool isAlone) = (fields.RequiredText("job"), fields.Flag("alone"));
        string? error = op == "fail" ? fields.RequiredText("error") : null;
        return new(op, async call =>
        {
            var job = JobHandle.Parse(handle);
            var routed = new RoutedJob(call, job);
            if (op == "claim")
            {
                return await ClaimAsync(routed, job, isAlone, searches.Find(job.Queue));
            }

            if (op == "renew_job")
            {
                bool isHeld = await routed.RenewAsync();
                return (new ResultLine(json => json.WriteBoolean("applied", isHeld)), 0);
            }

            JobOutcome outcome = await (op switch
            {
                "complete" => routed.CompleteAsync(),
                "fail" => routed.FailAsync(error!),
                "expire" => routed.ExpireAsync(),
                "release" => routed.ReleaseAsync(),
                _ => routed.PostponeAsync(),
            });
            return (new ResultLine(json => json.WriteString("outcome", QueueMetrics.NameOf(outcome))), 0);
        });
    }

    private static async ValueTask<(ResultLine, long)> ClaimAsync(
        RoutedJob routed, JobHandle job, bool isAlone, JobSearch? search)
    {
        JobRecord? claimed;
        JobOutcome otherwise;
        try
        {
            (claimed, otherwise) = await routed.ClaimAsync(isAlone);
        }
        catch (KvException cause) when (BackgroundWork.IsOutage(cause))
        {
            search?.OnOutage();
            throw;
        }

        if (claimed is null)
        {
            search?.OnMissed(job.Key.Memory);
        }

        return (new ResultLine(Write), claimed?.Payload.Length ?? 0);

        void Write(Utf8JsonWriter json)
        {
            json.WriteString("outcome", claimed is null ? QueueMetrics.NameOf(otherwise) : "claimed");
            json.WriteString("id", routed.Id);
            if (claimed is not null)
            {
                json.WriteNumber("attempt", claimed.Attempts);
                json.WriteBytes("value", UnsafeByteOperations.UnsafeWrap(claimed.Payload));
                json.WriteString("traceparent", claimed.Traceparent);
            }
        }
    }
}
