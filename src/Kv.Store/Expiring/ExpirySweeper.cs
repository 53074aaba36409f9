// Owns the removal of values that are over. A leader walks what lies beside the keys of its regions, in small steps,
// and proposes to remove what is due; apply alone decides (Expiry law). Invariant: a value that ends is looked at no
// later than the first look after its end, since whoever writes one lowers the region's next expiry.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;

namespace Kv.Store.Expiring;

internal sealed class ExpirySweeper : Pump
{
    /// <summary>Between two looks for a region with something due.</summary>
    private const int LookMs = 1_000;

    /// <summary>Between two steps of a walk: with a step of a millisecond that is a hundredth of one CPU.</summary>
    private const int StepMs = 100;

    /// <summary>Between two steps of a walk that removes many values.</summary>
    private const int BulkStepMs = 20;

    /// <summary>So many expired values are worth waking a region for: they slow its scans down.</summary>
    private const int BulkCountMin = 256;

    private const int RowsPerStep = 1_000;

    /// <summary>An entry of the usual size.</summary>
    private const int BytesPerStep = 32 * 1024;

    /// <summary>Keys that somebody waits for; the walk finds those that are refused.</summary>
    private const int AskedMax = 1_000;

    /// <summary>
    /// A region that sleeps is not woken for each value: nobody reads dead ones, they only take room.
    /// </summary>
    private const ulong AsleepMicroseconds = 3_600_000_000;

    /// <summary>After a walk that met damage, which others mend.</summary>
    private const ulong AgainMicroseconds = 60_000_000;

    private readonly IEngine _engine;
    private readonly TimeProvider _clock;
    private readonly RegionTable _regions;
    private readonly RegionClock _regionClock;
    private readonly Mailbox<(RegionHandle Region, byte[] Key)> _asked;
    private Action<RegionHandle, LeaseStart?, IReadOnlyList<DueValue>, Action<bool>>? _sweep;
    private Walk? _walk;
    private Instant _next = Instant.Zero;
    private int _turn;

    // Set by the pump, cleared by whoever answers.
    private volatile bool _waits;

    public ExpirySweeper(IEngine engine, TimeProvider clock, RegionTable regions, RegionClock regionClock)
    {
        _engine = engine;
        _clock = clock;
        _regions = regions;
        _regionClock = regionClock;
        _asked = new Mailbox<(RegionHandle, byte[])>(this, AskedMax);
    }

    public override string Name => "expiry";

    public override Instant NextDue => _next;

    /// <summary>
    /// Proposes to remove rows, in the term and version of the lease start if one is given, and answers whether that
    /// was done. Set once while the store is composed.
    /// </summary>
    public void SetSweep(Action<RegionHandle, LeaseStart?, IReadOnlyList<DueValue>, Action<bool>> sweep) =>
        _sweep = sweep;

    /// <summary>Somebody has read a value whose lease may be over. From any thread.</summary>
    public void LookAt(RegionHandle region, byte[] key) => _asked.TryPost((region, key));

    public override bool RunOnce()
    {
        bool any = LookAtAsked();
        Instant now = Instant.Now(_clock);
        if (now < _next)
        {
            return any;
        }

        _walk ??= Begin();
        _next = now.PlusMs(_walk is null ? LookMs : _walk.IsBulk ? BulkStepMs : StepMs);
        if (_walk is null || _waits)
        {
            return any;
        }

        try
        {
            Step(_walk);
        }
        catch (EngineDamagedException)
        {
            End(_walk, _regionClock.Now(_walk.Region) + AgainMicroseconds);
        }

        return true;
    }

    /// <summary>A leader has a gate while it is awake. Watchers wait for expiry, so their regions count too.</summary>
    private static bool IsAwake(RegionHandle region) => region.Gate is not null || region.KeptUntil > region.RegionTime;

    private static bool IsLed(RegionHandle region) =>
        region.Leader.Peer == region.Self && !region.IsGone && region.Damage is null && !region.Descriptor.IsSystem;

    private bool LookAtAsked()
    {
        List<(RegionHandle Region, byte[] Key)> asked = _asked.Drain();
        foreach ((RegionHandle region, byte[] key) in asked)
        {
            LeaseStart? since = region.LeasesSince;
            if (!IsLed(region) || !region.Descriptor.Contains(key))
            {
                continue;
            }

            try
            {
                using IEngineSnapshot view = _engine.Snapshot();
                if (Judge(view, region, since, key, isBulk: false, out _) is { } due)
                {
                    _sweep!(region, since, [due], static _ => { });
                }
            }
            catch (EngineDamagedException)
            {
                // Whoever reads the key is told.
            }
        }

        return asked.Count > 0;
    }

    private Walk? Begin()
    {
        IReadOnlyList<RegionHandle> all = _regions.All;
        for (int i = 0; i < all.Count; i++)
        {
            _turn = (_turn + 1) % all.Count;
            RegionHandle region = all[_turn];
            ExpireOutcomes(region);
            ulong next = region.NextExpiry;
            if (next != ulong.MaxValue && IsLed(region) && IsDue(region, next))
            {
                region.TakeNextExpiry();
                return new Walk(region, region.Descriptor.Start);
            }
        }

        return null;
    }

    /// <summary>Any entry deletes expired outcomes. An idle region gets one that removes no value.</summary>
    private void ExpireOutcomes(RegionHandle region)
    {
        ulong due = region.OutcomesDue;
        if (due != 0 && IsLed(region) && due <= _regionClock.Now(region))
        {
            _sweep!(region, null, [new DueValue(region.Descriptor.Start, 0)], static _ => { });
        }
    }

    /// <summary>A sleeping region is also walked when many values may be due. The walk itself wakes nobody.</summary>
    private bool IsDue(RegionHandle region, ulong next)
    {
        ulong now = _regionClock.Now(region);
        (LogIndex applied, ulong bulk) = region.BulkExpiry;
        return next <= now - WaitOf(region) || (next <= now && (applied != region.Applied || bulk <= now));
    }

    /// <summary>
    /// How long what is due has to wait for its region to wake. One that nobody has looked at yet is looked at; that
    /// wakes nobody. Leases end when they are due: somebody waits.
    /// </summary>
    private static ulong WaitOf(RegionHandle region) =>
        IsAwake(region) || region.HasLeases || region.NextExpiry == 0 ? 0 : AsleepMicroseconds;

    private void Step(Walk walk)
    {
        RegionHandle region = walk.Region;
        LeaseStart? since = region.LeasesSince;
        if (!IsLed(region))
        {
            // Whoever leads next looks at all of it again.
            End(walk, next: 1);
            return;
        }

        var due = new List<DueValue>();
        using IEngineSnapshot view = _engine.Snapshot();
        using IEngineIterator rows = view.Iterate(ColumnFamily.Aux, walk.From, region.Descriptor.End);
        int bytes = 0;
        int count = 0;
        for (rows.SeekToFirst(); rows.Valid && count < RowsPerStep && bytes < BytesPerStep; rows.Next())
        {
            count++;
            if (AuxRecord.ReadNote(rows.Value) is { Revision: > 0 } note && IsDue(note, walk))
            {
                // A value of this key has its turn in the next walk.
                walk.Keep(AuxRecord.ReadExpiry(rows.Value) is > 0 and var expiry ? expiry : ulong.MaxValue);
                due.Add(new DueValue(rows.Key.ToArray(), 0));
                bytes += rows.Key.Length;
                continue;
            }

            if (AuxRecord.ReadExpiry(rows.Value) == 0)
            {
                continue;
            }

            if (Judge(view, region, since, rows.Key.ToArray(), walk.IsBulk, out ulong end) is { } over)
            {
                due.Add(over);
                bytes += over.Key.Length;
            }
            else
            {
                walk.Keep(end);
            }
        }

        walk.From = rows.Valid ? rows.Key.ToArray() : null;
        walk.EndStep(due.Count, _regionClock.Now(region));
        if (due.Count > 0)
        {
            Ask(walk, since, due);
        }

        if (walk.From is null)
        {
            region.BulkExpiry = (walk.Applied, walk.BulkDue);
            End(walk, walk.Next);
        }
    }

    /// <summary>Whether a delete note is to be removed now; if not, the walk remembers its time.</summary>
    private bool IsDue(DeleteNote note, Walk walk)
    {
        bool isDue = note.Until <= _regionClock.Now(walk.Region);
        walk.Keep(isDue ? ulong.MaxValue : note.Until);
        return isDue;
    }

    /// <summary>
    /// What is to be removed at the key; null = nothing before <paramref name="end"/>, in region time.
    /// </summary>
    private DueValue? Judge(
        IEngineReader view, RegionHandle region, LeaseStart? since, byte[] key, bool isBulk, out ulong end)
    {
        end = AuxRecord.ReadExpiry(view.Get(ColumnFamily.Aux, key));
        ulong now = _regionClock.Now(region);
        if (end == 0 || end > now)
        {
            end = end == 0 ? ulong.MaxValue : end;
            return null;
        }

        ulong revision = 0;
        ulong expiry = 0;
        if (view.Get(ColumnFamily.Data, key) is { } stored)
        {
            StoredValue.Read(stored, out revision, out expiry);
        }

        if ((expiry & StoredValue.Lease) == 0)
        {
            ulong wait = isBulk || IsAwake(region) ? 0 : AsleepMicroseconds;
            return end <= now - wait ? new DueValue(key, revision) : null;
        }

        region.HasLeases = true;
        if (since is null || since.Term != region.Leader.Term || since.Version != region.Descriptor.Epoch.Version)
        {
            // It has yet to hear of all that was renewed.
            end = now;
            return null;
        }

        ulong noted = end;
        ulong leaseMicroseconds = (expiry & ~StoredValue.Lease) * 1_000;
        end = Math.Max(end, Math.Max(since.RegionTime, _regionClock.PutForwardTo) + leaseMicroseconds);
        return end <= now ? new DueValue(key, revision, noted) : null;
    }

    private void Ask(Walk walk, LeaseStart? since, List<DueValue> due)
    {
        _waits = true;
        _sweep!(walk.Region, due.Exists(static row => row.LeaseEnd != 0) ? since : null, due, isDone =>
        {
            // Not done: the next walk meets them again.
            walk.Region.LowerNextExpiry(isDone ? ulong.MaxValue : 1);
            _waits = false;
        });
    }

    private void End(Walk walk, ulong next)
    {
        walk.Region.LowerNextExpiry(next);
        _walk = null;
    }

    /// <summary>A look at all of a region.</summary>
    private sealed class Walk(RegionHandle region, byte[] from)
    {
        /// <summary>The earliest ends of the values that stay, the latest of them first.</summary>
        private readonly PriorityQueue<ulong, ulong> _earliest = new();

        public RegionHandle Region => region;

        /// <summary>What the region had applied when the walk began.</summary>
        public LogIndex Applied { get; } = region.Applied;

        /// <summary>It has met so many expired values that it removes them although the region sleeps.</summary>
        public bool IsBulk { get; private set; }

        /// <summary>When so many of the values that stay will have expired.</summary>
        public ulong BulkDue => _earliest.Count < BulkCountMin ? ulong.MaxValue : _earliest.Peek();

        /// <summary>Where the next step begins; null = it is at the end.</summary>
        public byte[]? From { get; set; } = from;

        /// <summary>The earliest end that is still to come.</summary>
        public ulong Next { get; private set; } = ulong.MaxValue;

        /// <summary>Notes a value that stays for now.</summary>
        public void Keep(ulong end)
        {
            Next = Math.Min(Next, end);
            _earliest.Enqueue(end, ulong.MaxValue - end);
            if (_earliest.Count > BulkCountMin)
            {
                _earliest.Dequeue();
            }
        }

        /// <summary>If the expired values that were kept have become many, begins again and removes them.</summary>
        public void EndStep(int removedCount, ulong now)
        {
            if (!IsBulk && BulkDue <= now)
            {
                (IsBulk, From, Next) = (true, region.Descriptor.Start, ulong.MaxValue);
                _earliest.Clear();
            }

            IsBulk |= removedCount >= BulkCountMin;
        }
    }
}
