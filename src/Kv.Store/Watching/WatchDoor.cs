// Owns the admission of polls, and what they need of the raft loop: proof that this peer still leads, and the entry
// that makes the region keep its changes.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Store.Watching;

internal sealed class WatchDoor(
    StoreContext context, RegionTable table, RaftLoop raft, WatchLoop loop, KnownStores stores, ProposalCredits credits)
{
    private const int StepsMax = 10_000;
    private const int ResponseBytesMax = 512 << 10;

    /// <summary>A sleeping leader serves later polls for so long, while it hears all stores of its region.</summary>
    private const int StaleMsMax = 30_000;

    private Instant Deadline => Instant.Now(context.Clock).PlusMs(context.Options.RequestTimeoutMs);

    public RegionError? Admit(Request request, IResponseSink sink)
    {
        ChangesRequest asked = request.Changes;
        if (Check(asked) is { } invalid)
        {
            return invalid;
        }

        byte[] start = KeySpace.ToInternal(asked.Steps[0].StartKey.Span);
        if (table.Find(new RegionId(request.RegionId)) is not { Descriptor: { IsSystem: false } descriptor } region)
        {
            return table.FindByKey(start) is { } heir && heir.Descriptor.Epoch.Version > request.Version
                ? Errors.RegionEnded(request.RegionId, heir)
                : Errors.RegionNotFound(request.RegionId);
        }

        int bytesMax = Math.Min(ResponseBytesMax, context.Options.Limits.ScanPageBytesMax);
        bytesMax = asked.BytesMax == 0 ? bytesMax : (int)Math.Min(asked.BytesMax, bytesMax);
        var poll = new ChangePoll(request, sink, region, request.Version, bytesMax);
        RegionError? error = descriptor.Epoch.Version != request.Version ? Errors.EpochNotMatch(region)
            : KeyInterval.Of(descriptor).And(poll.Keys) != poll.Keys ? Errors.KeyNotInRegion(region, start)
            : Errors.LedElsewhere(region, stores) ?? LostKeys.WhyNotServed(request, region, stores);
        if (error is null)
        {
            Confirm(poll, mayBeStale: !asked.Sync);
        }

        return error;
    }

    /// <summary>Passes the poll to the watch loop once the lease or a quorum shows that this peer leads.</summary>
    public void Confirm(ChangePoll poll, bool mayBeStale)
    {
        if (ReadCheck.HasLease(poll.Region, context.Clock, poll.Version))
        {
            Confirmed();
        }
        else if (!raft.TryPostIsFresh(poll.Region, StaleMsMax, InRaftLoop))
        {
            poll.Fail(Errors.Busy("too many requests wait", 50));
        }

        void Confirmed()
        {
            poll.Confirm();
            loop.Post(poll);
        }

        void InRaftLoop(bool isFresh)
        {
            if (mayBeStale && isFresh)
            {
                loop.Post(poll);
            }
            else if (!raft.TryPostRead(poll.NewRound(Deadline, Confirmed)))
            {
                poll.Fail(Errors.Busy("too many requests wait", 50));
            }
        }
    }

    /// <summary>Keeps changes for twice the setting, so that half of it is left when it is renewed.</summary>
    public void Keep(RegionHandle region, Action<RegionError?> done)
    {
        var keep = new KeepChanges { ForMs = (uint)(2 * context.Options.WatchKeepMs) };
        var write = new PendingWrite(0, new Sink(done), region, region.Descriptor.Epoch.Version, [], Deadline, credits)
        {
            Order = new RegionCommand { KeepChanges = keep },
        };
        if (!raft.TryPostWrite(write))
        {
            write.Fail(Errors.Busy("too many requests wait", 50));
        }
    }

    private RegionError? Check(ChangesRequest asked)
    {
        int boundMax = context.Options.Limits.BoundBytesMax;
        return asked.Steps.Count > StepsMax || !RevisionMap.AreValid(asked.Steps, asked.EndKey)
                ? Errors.Invalid("steps", $"a cursor has 1 to {StepsMax} steps in a region, by rising keys")
            : asked.EndKey.Length > boundMax || asked.Steps.Any(step => step.StartKey.Length > boundMax)
                ? Errors.Invalid("key", $"a bound of the watch is longer than {boundMax} bytes")
            : null;
    }

    private sealed class Sink(Action<RegionError?> done) : IResponseSink
    {
        public void OnResponse(Response response) => done(response.Error);
    }
}
