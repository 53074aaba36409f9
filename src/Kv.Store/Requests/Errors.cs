using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

/// <summary>
/// Makes the typed answers that tell a client how to repair its view. Keys in them are the caller's own (Key law).
/// </summary>
internal static class Errors
{
    /// <summary>About as long as the neighbour takes to take the region over.</summary>
    private const uint MergingRetryMs = 10;

    private const uint DiskFullRetryMs = 1_000;

    public static RegionError NotLeader(RegionHandle region, Func<StoreId, StoreInfo?> stores, bool maybeApplied)
    {
        LeaderHint hint = region.Leader;
        var error = new NotLeader { RegionId = region.Id.Value };
        if (!hint.Peer.IsNone && hint.Peer != region.Self)
        {
            error.Leader = new Kv.Protocol.V1.Peer { Id = hint.Peer.Value, StoreId = hint.Store.Value };
            error.LeaderStore = stores(hint.Store);
        }

        return new RegionError
        {
            Message = hint.Peer.IsNone
                ? $"region {region.Id} has no known leader at this store"
                : $"region {region.Id} is led by store {hint.Store}",
            MaybeApplied = maybeApplied,
            NotLeader = error,
        };
    }

    /// <summary>
    /// Another store is known to lead: said at once, without waking a region that sleeps. It is a hint and may be old;
    /// then the other store says so in turn. Null = none is.
    /// </summary>
    public static RegionError? LedElsewhere(RegionHandle region, KnownStores stores)
    {
        LeaderHint leader = region.Leader;
        return leader.Peer.IsNone || leader.Peer == region.Self
            ? null
            : NotLeader(region, stores.Find, maybeApplied: false);
    }

    /// <summary>
    /// Names what the region has become, so that the caller need ask nobody: after a split also its new neighbours.
    /// </summary>
    public static RegionError EpochNotMatch(RegionHandle region)
    {
        var error = new EpochNotMatch();
        if (region.Table is { } table)
        {
            error.CurrentRegions.AddRange(table.Successors(region).Select(Route));
        }

        return new RegionError { Message = $"{region.Descriptor} is not the version asked for", EpochNotMatch = error };
    }

    /// <summary>For a region that is not here any more: who holds its keys now.</summary>
    public static RegionError RegionEnded(ulong region, RegionHandle now)
    {
        RegionError error = EpochNotMatch(now);
        error.Message = $"region {region} has no peer on this store; its keys are held by {now.Descriptor}";
        return error;
    }

    public static RegionError RegionNotFound(ulong region) => new()
    {
        Message = region == 0 ? "no region of this store holds the key" : $"region {region} has no peer on this store",
        RegionNotFound = new RegionNotFound { RegionId = region },
    };

    /// <summary>For a write whose entry this store does not apply any more.</summary>
    public static RegionError PeerGone(RegionHandle region)
    {
        RegionError error = RegionNotFound(region.Id.Value);
        error.MaybeApplied = true;
        return error;
    }

    public static RegionError KeyNotInRegion(RegionHandle region, ReadOnlySpan<byte> internalKey) => new()
    {
        Message = $"the key is outside {region.Descriptor}",
        KeyNotInRegion = new KeyNotInRegion
        {
            Key = ByteString.CopyFrom(KeySpace.StartToUser(internalKey)),
            Region = Route(region)
        },
    };

    public static RegionError Busy(string reason, uint retryAfterMs) => new()
    {
        Message = $"the store is busy: {reason}; retry in {retryAfterMs} ms",
        ServerIsBusy = new ServerIsBusy { Reason = reason, RetryAfterMs = retryAfterMs },
    };

    /// <summary>Deadline law.</summary>
    public static RegionError TooLate(RegionId region, long commitMs) => Busy(
        $"writes to region {region} take {commitMs} ms, and this one has too little time left",
        (uint)Math.Min(commitMs, FlowControl.WaitMsMax));

    /// <summary>The caller has to reserve more memory, and ask again.</summary>
    public static RegionError ResponseTooLarge(long bytes)
    {
        RegionError error = Busy("a large response needs memory where it is routed (memory.bytesMax)", 0);
        error.ServerIsBusy.ResponseBytes = (uint)Math.Min(bytes, uint.MaxValue);
        return error;
    }

    /// <summary>The region's rows are being copied to their places (Memory law).</summary>
    public static RegionError Copying(RegionHandle region) =>
        Busy($"a large write to region {region.Id} is being applied", 20);

    public static RegionError Merging(RegionHandle region) =>
        Busy($"region {region.Id} is being merged with its neighbour", MergingRetryMs);

    public static RegionError Invalid(string field, string message) => new()
    {
        Message = message,
        InvalidRequest = new InvalidRequest { Field = field },
    };

    /// <summary>A parallel commit has no commit record yet. An Ask learns of the hold on its primary key.</summary>
    public static RegionError Staged(Transactions.Hold? primary)
    {
        RegionError error = Busy("a transaction over several regions is being committed", 10);
        error.ServerIsBusy.Staged.AddRange(Protocol.Commands.StagedHolds.Decode(primary?.Staged));
        return error;
    }

    public static RegionError NeedsIntents(bool isContended) => new()
    {
        Message = isContended ? "another request writes to the ranges" : "the leader cannot check the ranges now",
        NeedsIntents = new NeedsIntents { IsContended = isContended },
    };

    public static RegionError LogFull(long bytes, long bytesMax) => new()
    {
        Message = $"the raft log holds {bytes} bytes, at most {bytesMax} are allowed (log.bytesMax): writes wait until "
            + "it can be truncated; check whether a store is down, since the log is kept for it",
        LogFull = new LogFull { LogBytes = (ulong)bytes, LogBytesMax = (ulong)bytesMax },
    };

    /// <summary>
    /// Nothing but room helps. Who does not know the field for it tries again, and need not do so often.
    /// </summary>
    /// <param name="stores">Those that are full.</param>
    /// <param name="self">This store, when it is one of them; else none.</param>
    /// <param name="freeBytes">What is free on this store.</param>
    /// <param name="neededBytes">What should be.</param>
    public static RegionError DiskFull(
        IReadOnlyList<StoreId> stores, StoreId self, long freeBytes, long neededBytes)
    {
        string free = self.IsNone ? ""
            : $", {Mebibytes(freeBytes)} MiB are free on store {self} and {Mebibytes(neededBytes)} MiB are needed";
        string reason =
            $"disk full on {Name(stores)}{free}: delete keys (deletes are still accepted) or add disk space";
        RegionError error = Busy(reason, DiskFullRetryMs);
        error.Message = reason;
        error.ServerIsBusy.DiskFull = new DiskFull { FreeBytes = self.IsNone ? 0 : (ulong)Math.Max(0, freeBytes) };
        error.ServerIsBusy.DiskFull.StoreIds.AddRange(stores.OrderBy(store => store != self).Select(
            static store => store.Value));
        return error;
    }

    /// <summary>It has the form of a full disk, which every client knows as definite.</summary>
    public static RegionError QuotaReached(Quota quota)
    {
        string reason = $"quota reached: {QuotaRules.Describe(quota)}: delete keys (deletes are still accepted), or "
            + "raise the quota with 'kvctl quota set'";
        RegionError error = Busy(reason, DiskFullRetryMs);
        error.Message = reason;
        error.ServerIsBusy.DiskFull = new DiskFull { QuotaPrefix = quota.Prefix };
        return error;
    }

    /// <summary>Stores as people read them: store 1, or stores 1 and 3.</summary>
    public static string Name(IReadOnlyList<StoreId> stores) => stores.Count == 1
        ? $"store {stores[0]}"
        : $"stores {string.Join(", ", stores.Take(stores.Count - 1))} and {stores[^1]}";

    public static RegionError Expired(bool maybeApplied) => new()
    {
        Message = maybeApplied ? "the time ran out while the write was in progress"
            : "the time ran out before it was begun",
        MaybeApplied = maybeApplied,
        DeadlineExceeded = new DeadlineExceeded(),
    };

    /// <summary>
    /// Where the region has other copies, one of them answers in a moment; where it has none, nobody ever will.
    /// </summary>
    public static RegionError DataDamaged(RegionHandle region)
    {
        string message = $"data of region {region.Id} is corrupt on store {region.Store}";
        if (!DataDamage.IsOnlyCopy(region.Descriptor))
        {
            return NotReady(message);
        }

        RegionError error = NotReady(message + ", and no other store has it");
        error.NotReady.DataDamaged = new DataDamaged { StoreId = region.Store.Value };
        return error;
    }

    /// <summary>A read that a dropped table has interrupted says nothing about the region (Drop law).</summary>
    public static RegionError ReadFailed(RegionHandle region, Engine.EngineDamagedException cause) =>
        cause is Engine.TableDroppedException ? NotReady(cause.Message) : DataDamaged(region);

    public static RegionError ViewLost(RegionId region) => new()
    {
        Message = $"this store does not have region {region} of the view",
        ViewLost = new ViewLost(),
    };

    public static RegionError ViewCorrupt(RegionId region) => new()
    {
        Message = $"data of region {region} is corrupt on this store",
        ViewLost = new ViewLost(),
    };

    public static RegionError NotReady(string message) => new() { Message = message, NotReady = new NotReady() };

    public static RegionError StampTooOld(ulong floor, ulong regionTime) => new()
    {
        Message = "the write's stamp is below the region's floor: this attempt was not executed, and the outcome of "
            + "earlier attempts is no longer known",
        StampTooOld = new StampTooOld { Floor = floor, RegionTime = regionTime },
    };

    public static RegionError Stray() => new()
    {
        Message = "the session has acknowledged this sequence: a stray copy, not executed",
        Undetermined = new Undetermined { Reason = "below the session's lowest unacknowledged sequence" },
    };

    /// <summary>A transaction holds the key. <paramref name="now"/> is region time.</summary>
    public static RegionError KeyHeld(ReadOnlySpan<byte> internalKey, Transactions.Hold hold, ulong now) => new()
    {
        Message = "a transaction holds the key",
        KeyHeld = new KeyHeld
        {
            Key = HeldKeyOf(internalKey),
            Transaction = hold.Transaction.ToMessage(),
            Anchor = ByteString.CopyFrom(KeySpace.StartToUser(hold.Anchor)),
            IsLate = hold.IsLate(now),
        },
    };

    public static RegionError KeyQueued(ReadOnlySpan<byte> internalKey) => new()
    {
        Message = "earlier requests wait for the key",
        KeyHeld = new KeyHeld { Key = HeldKeyOf(internalKey) },
    };

    /// <summary>The caller resolves the intent by this key, and a bound of a range may be empty or too long.</summary>
    private static ByteString HeldKeyOf(ReadOnlySpan<byte> internalKey)
    {
        ReadOnlySpan<byte> key = KeySpace.StartToUser(internalKey);
        return ByteString.CopyFrom(key.IsEmpty ? [0] : key[..Math.Min(key.Length, Limits.KeyBytesCeiling)]);
    }

    private static long Mebibytes(long bytes) => (bytes + (1 << 19)) >> 20;

    public static RegionRoute Route(RegionHandle region) => new()
    {
        Region = region.Descriptor.ToUserMessage(),
        LeaderPeerId = region.Leader.Peer.Value,
        Term = region.Leader.Term.Value,
    };
}
