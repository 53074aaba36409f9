using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Server.Access;
using Kv.Server.Ports;
using Kv.Server.Requests;

namespace Kv.Server.Client;

/// <summary>Transactions of callers without a client library: the store's own client does them.</summary>
internal sealed partial class KvService
{
    public override async Task<TransactResponse> Transact(TransactRequest call, ServerCallContext context)
    {
        // The store's client has every right, so the caller's are checked first (Access law).
        var step = new TransactionStep { Kind = StepKind.Decide, Mutations = { call.Mutations } };
        if (await UserOf(context).AdmitAsync(new Request { Step = step }, int.MaxValue, context.CancellationToken)
            is { } error)
        {
            CheckInput(error);
            return new TransactResponse { Outcome = WriteOutcome.Error, RegionError = error };
        }

        TimeSpan left = context.Deadline == DateTime.MaxValue ? TimeSpan.Zero : context.Deadline - DateTime.UtcNow;
        string? traceParent = context.GetHttpContext().Request.Headers.TraceParent;
        using Activity? span = StoreSpans.IsSampled(traceParent, out ActivityContext parent)
            ? StoreSpans.Start("transact", parent, store: 0, region: 0)
            : null;
        var commit = new CommitOperation(call.Mutations)
        {
            Span = span,
            TimeoutMs = left <= TimeSpan.Zero ? 0 : (int)Math.Clamp(left.TotalMilliseconds, 1, 60_000),
        };
        var response = new TransactResponse { Outcome = WriteOutcome.Error };
        try
        {
            await client.RunAsync(commit, context.CancellationToken);
        }
        catch (KvInvalidRequestException e)
        {
            throw Refusal.Of(StatusCode.InvalidArgument, e.Message);
        }
        catch (KvValueException)
        {
            // Its outcome says it.
        }
        catch (KvException e)
        {
            response.RegionError = new RegionError { Message = e.Message, MaybeApplied = e.MaybeApplied };
            if (e.MaybeApplied)
            {
                response.RegionError.Undetermined = new Undetermined { Reason = "no response" };
            }
            else
            {
                response.RegionError.DeadlineExceeded = new DeadlineExceeded();
            }

            return response;
        }

        response.Outcome = commit.Outcome;
        response.FailedKeys.AddRange(commit.Conflicts.Select(static key => ByteString.CopyFrom(key.Span)));
        return response;
    }
}
