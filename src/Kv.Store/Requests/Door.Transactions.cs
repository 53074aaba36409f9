// How steps of transactions come in: refused by name, or encoded and handed to the raft loop as any write.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal sealed partial class Door
{
    private RegionError? Step(Request request, IResponseSink sink)
    {
        TransactionStep step = request.Step;
        if (StepChecks.Check(step, _options.Limits, _context.Protocol) is { } wrong)
        {
            return wrong;
        }

        List<byte[]> keys = [.. step.Mutations.Select(static mutation => KeySpace.ToInternal(mutation.Key.Span))];
        byte[] key = keys.Count > 0 ? keys[0] : KeySpace.ToInternal(step.Key.Span);
        if (Locate(request.RegionId, request.Version, key, out RegionHandle? region, out ulong version) is { } error)
        {
            return error;
        }

        if (keys.Find(other => !region!.Descriptor.Contains(other)) is { } outside)
        {
            return Errors.KeyNotInRegion(region!, outside);
        }

        var transaction = TransactionIdentity.FromMessage(step.Once ?? step.Transaction);
        CommandIdentity identity = default;
        if (step.Identity is not null && CheckIdentity(step.Identity, region!, out identity) is { } bad)
        {
            return bad;
        }

        if ((CheckAdmission(region!) ?? CheckDisk(region!, step.Mutations)) is { } refused)
        {
            return refused;
        }

        region!.Load.NoteWrite(key);
        var command = new CommandStep
        {
            Kind = step.Kind,
            Transaction = transaction ?? new TransactionIdentity(identity.Session, identity.Sequence, identity.Stamp),
            Anchor = step.Key.IsEmpty ? [] : KeySpace.ToInternal(step.Key.Span),
            Spans = KeySpans.Encode(step.Spans),
            PatienceMs = step.PatienceMs,
            Committed = step.Kind == StepKind.Decide ? step.Once is not null : step.Committed,
        };
        return Propose(
            region, version, EntryCodec.EncodeStep(identity, command, keys, step.Mutations), request, sink, Term.Zero);
    }
}
