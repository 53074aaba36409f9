// Owns the replicated state machine of one region as the apply loop drives it. Apply is a pure function of (state,
// entry) and total: no client input stops it (Apply law). Every decision here is the same on every peer.
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Raft;
using Kv.Store.Meta;
using Kv.Store.Transactions;

namespace Kv.Store.Apply;

internal sealed partial class RegionApplier
{
    /// <summary>A stamp this far ahead of region time cannot be honest; keeping its outcome would never end.</summary>
    public const ulong StampAheadMax = 3_600_000_000;

    /// <summary>
    /// The same for a transaction, whose stamp stays what it is: stores of which every clock is wrong by hours decide
    /// it all the same.
    /// </summary>
    public const ulong DecideAheadMax = 24 * StampAheadMax;

    public const ulong FloorStep = 1_000_000;

    public const int PrefetchedBytesBefore = 512;

    private readonly long _outcomeBytesMax;
    private readonly ulong _outcomeAge;
    private AppliedState _state;
    private DataVersion _dataVersion;
    private OnceTable? _once;
    private Action<AppliedCommand>? _observer;

    // Of the command that is being applied.
    private ApplyBatch? _batch;
    private OutcomeOptions _options;

    public RegionApplier(
        RegionHandle handle, PeerRecord record, AppliedState state, long outcomeBytesMax, long outcomeAgeMs)
    {
        Handle = handle;
        Record = record;
        _state = state;
        _outcomeBytesMax = outcomeBytesMax;
        _outcomeAge = (ulong)outcomeAgeMs * 1000;
        handle.Applier = this;
        Holds = new RegionHolds(this);
        Publish();
    }

    public RegionHandle Handle { get; }

    /// <summary>What <c>meta</c> says of this peer.</summary>
    public PeerRecord Record { get; private set; }

    public AppliedState State => _state;

    /// <inheritdoc cref="AppliedState.Kept"/>
    public KeptChanges Kept
    {
        get => _state.Kept;
        set => _state = _state with { Kept = value };
    }

    /// <summary>Null until the region keeps changes.</summary>
    public ChangeRecorder? Changes => field ??= Kept.Exists ? new ChangeRecorder(this) : null;

    /// <summary>What transactions hold here.</summary>
    public RegionHolds Holds { get; }

    /// <summary>The peer was taken off this store: nothing more is applied.</summary>
    public bool IsGone { get; private set; }

    /// <summary>In the batch being built; cleared when it is written.</summary>
    public bool InBatch { get; set; }

    /// <summary>
    /// The next entry takes this peer out of its region. It is not applied: an election may need this peer's vote as
    /// long as others do not know that the entry is committed. The leader says when the peer may go.
    /// </summary>
    public LogIndex Removal { get; private set; }

    /// <summary>Set when an entry could not be understood: the peer has stopped here.</summary>
    public string? StoppedBy { get; private set; }

    /// <summary>False = the peer is gone, leaving, stopped, or has given its data up.</summary>
    public bool IsApplying =>
        !IsGone && StoppedBy is null && Removal == LogIndex.Zero && Handle.Damage is null;

    public OnceTable? Once => _once;

    private RegionOutcomes Outcomes => new(ref _state, _once!, _batch!);

    /// <summary>
    /// Lets this store's other threads see what is in the engine by now: the intents before the time that follows them,
    /// and the applied index last, since reads wait for it (Read law).
    /// </summary>
    public void Publish()
    {
        Holds.Publish();
        Handle.RegionTime = _state.RegionTime;
        Handle.StampTime = _state.StampTime;
        Handle.KeptUntil = Kept.Until;
        Handle.OutcomesDue = _state.Keyed.Exist ? _state.Keyed.OldestStamp + _outcomeAge + FloorStep : 0;
        if (Handle.WriteMode?.Kind != _state.Site?.Mode?.Kind)
        {
            Handle.WriteModeSince = _state.RegionTime;
        }

        Handle.Site = _state.Site;
        Handle.Revision = _state.Revision;
        Handle.SetApplied(_state.Index, _state.Term);
    }

    /// <summary>Fetches the handle, which is made just before this, and the table of outcomes.</summary>
    public void Prefetch()
    {
        CacheLines.Prefetch(this, PrefetchedBytesBefore, bytesAfter: 448);
        if (_once is not null)
        {
            CacheLines.Prefetch(_once, bytesBefore: 0, bytesAfter: 1_024);
        }
    }

    /// <summary>An entry was applied by half: the data is given up, and the position stays before it.</summary>
    public void GoBackTo(AppliedState before) => _state = before;

    /// <summary>
    /// Forgets the outcomes in memory; meta keeps them (Once law: sleeping regions keep none in memory).
    /// </summary>
    public void Unload() => _once = null;

    /// <summary>
    /// Looks at the next entry, before anything of it is applied. With <see cref="EntryNeeds.Stop"/> it must not be
    /// applied, and the peer stops.
    /// </summary>
    public EntryNeeds Check(in Entry entry)
    {
        Invariant.Require(entry.Index == _state.Index.Next(),
            $"region {Handle.Id}: {entry.Index} follows {_state.Index}");
        Invariant.Require(entry.Term >= _state.Term);
        if (entry.Kind == EntryKind.Empty)
        {
            return EntryNeeds.Nothing;
        }

        // Bytes law: the CRC is checked before apply.
        Invariant.Require(Crc32C.Compute(entry.Data.Span) == entry.DataCrc,
            $"region {Handle.Id}: entry {entry.Index} is damaged in memory");
        bool reads = false;
        RegionCommand? change = null;
        string? unknown = entry.Kind switch
        {
            EntryKind.ConfChange => ConfChange.TryDecode(entry.Data.Span, out _)
                ? null
                : "a change of membership that this version cannot read",
            EntryKind.Normal => EntryCheck.FirstUnknown(entry.Data.Span, Kept.Exists, out reads, out change),
            _ => $"it is of kind {entry.Kind}, which this version does not apply",
        };
        unknown ??= change?.TargetCommitsMerge is { } commit ? WhyNotCommit(commit) : null;
        if (unknown is not null)
        {
            StoppedBy = $"entry {entry.Index}: {unknown}";
            return EntryNeeds.Stop;
        }

        if (entry.Kind == EntryKind.ConfChange && RemovesSelf(entry))
        {
            return EntryNeeds.Farewell;
        }

        return change?.KindCase switch
        {
            RegionCommand.KindOneofCase.OpenView => EntryNeeds.View,
            var kind when RegionOrders.IsOne(kind) => EntryNeeds.Nothing,
            null when entry.Kind == EntryKind.Normal => reads ? EntryNeeds.Reads : EntryNeeds.Nothing,
            _ => EntryNeeds.Alone,
        };
    }

    /// <summary>
    /// Applies an entry that was looked at by <see cref="Check"/> into the batch; adds one result per command.
    /// <paramref name="awaited"/> has the responses to its commands; null = no caller of this store waits for them.
    /// </summary>
    public void Apply(
        in Entry entry, ApplyBatch batch, GuardedWrite guarded, List<CommandResult> results,
        IReadOnlyList<IAwaitedResponse>? awaited, Action<AppliedCommand>? observer)
    {
        Invariant.Require(entry.Index == _state.Index.Next() && StoppedBy is null);
        if (entry.Kind == EntryKind.Empty)
        {
            _state = _state with { Index = entry.Index, Term = entry.Term };
            return;
        }

        _observer = observer;
        if (RegionCommandCodec.IsOne(entry.Data.Span))
        {
            ulong before = _state.Revision;
            results.Add(RegionOrders.Apply(entry, Handle.Descriptor, Holds, IsPrepared, ref _state, ref _dataVersion));
            Changes?.BeginEntry(before);
            return;
        }

        if (IsPrepared)
        {
            RefuseCommands(entry, results);
            return;
        }

        ApplyCommands(entry, batch, guarded, results, awaited);
    }

    /// <summary>
    /// Merge law: behind the preparation nothing changes but the position, so that the state is the same wherever the
    /// neighbour takes it over.
    /// </summary>
    private void RefuseCommands(in Entry entry, List<CommandResult> results)
    {
        _state = _state with { Index = entry.Index, Term = entry.Term };
        var reader = new EntryReader(entry.Data.Span);
        while (reader.TryRead(out _))
        {
            results.Add(new CommandResult(CommandStatus.Merging, 0, 0, _state.RegionTime));
        }
    }

    private void ApplyCommands(
        in Entry entry, ApplyBatch batch, GuardedWrite guarded, List<CommandResult> results,
        IReadOnlyList<IAwaitedResponse>? awaited)
    {
        var reader = new EntryReader(entry.Data.Span);
        RegionDescriptor descriptor = Handle.Descriptor;
        ulong regionTime = Math.Max(_state.RegionTime, reader.Header.RegionTime);
        _state = _state with { Index = entry.Index, Term = entry.Term, RegionTime = regionTime };
        bool versionHolds = reader.Header.RegionVersion == descriptor.Epoch.Version;
        _once ??= OnceTable.Load(batch.Engine, descriptor, _outcomeBytesMax, _state.Floor, _state.Tail);
        _batch = batch;
        batch.SetWriter(this);
        Changes?.BeginEntry(_state.Revision);
        for (int place = 0; reader.TryRead(out CommandReader command); place++)
        {
            _options = command.Options;
            guarded.BeginCommand(awaited?[place]);
            CommandResult result = versionHolds
                ? ApplyCommand(ref command, descriptor, entry.Index, batch, guarded)
                : new CommandResult(CommandStatus.EpochNotMatch, 0, 0, regionTime);
            results.Add(awaited is null ? result with { Told = null } : result);
            Changes?.EndCommand(batch);
        }

        ulong ageFloor = regionTime > _outcomeAge ? (regionTime - _outcomeAge) / FloorStep * FloorStep : 0;
        OutcomeTail? tail = _state.Tail;
        ulong floor = _once.EndEntry(batch.Inner, _state.Floor, ageFloor, ref tail);
        _state = _state with { Floor = floor, Tail = tail, Keyed = _state.Keyed.Expire(batch, descriptor, ageFloor) };
    }

    private CommandResult ApplyCommand(scoped ref CommandReader command, RegionDescriptor descriptor, LogIndex index,
        ApplyBatch batch, GuardedWrite guarded)
    {
        if (command.IsStep)
        {
            return Holds.Apply(ref command, index, batch, guarded);
        }

        CommandIdentity identity = command.Identity;
        var span = CommandSpan.Of(command, descriptor);
        if (!span.IsInRegion)
        {
            return new CommandResult(CommandStatus.KeyNotInRegion, 0, 0, _state.RegionTime);
        }

        if ((Known(identity, span.First, staysAhead: false) ?? WhyNot(command, joins: false)) is { } refused)
        {
            return refused;
        }

        ulong revision = RaiseRevision();
        WriteResult? told = null;
        if (command.IsPlain)
        {
            while (command.TryRead(out MutationKind kind, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value))
            {
                Mutate(batch, kind, key, value, revision);
            }
        }
        else
        {
            try
            {
                told = guarded.Execute(ref command, revision, _state.RegionTime, batch);
            }
            catch (EngineDamagedException) when (DataDamage.IsOnlyCopy(descriptor))
            {
                return new CommandResult(CommandStatus.Damaged, revision, 0, _state.RegionTime);
            }
        }

        if (_options.HasFlag(OutcomeOptions.Tentative) && told?.Outcome == WriteOutcome.ConditionFailed)
        {
            guarded.OmitShortenedValues();
            return new CommandResult(CommandStatus.Applied, revision, 0, _state.RegionTime, told);
        }

        return Remember(identity, index, span, told, guarded);
    }

    /// <summary>
    /// Why a new command is not executed: the write mode (Read-only law), or an intent. A step waits for intents first,
    /// since they may belong to another copy of its transaction, which can still commit in another region.
    /// </summary>
    public CommandResult? WhyNot(scoped in CommandReader command, bool joins)
    {
        CommandResult? held = Holds.WhyNot(command, joins);
        return (held is null || !command.IsStep) && SiteStates.Rejects(_state.Site, command)
            ? new(CommandStatus.ReadOnly, 0, 0, _state.RegionTime) { Mode = new() { Mode = _state.Site!.Mode } }
            : held;
    }

    /// <summary>Each command that is decided has a revision of its own (Revision law).</summary>
    public ulong RaiseRevision()
    {
        _state = _state with { Revision = _state.Revision + 1 };
        return _state.Revision;
    }

    /// <summary>
    /// Keeps the outcome of a command that was decided now, under the newest revision, and answers it.
    /// <paramref name="guarded"/> has built <paramref name="told"/>; null = that holds no stored value.
    /// </summary>
    public CommandResult Remember(
        in CommandIdentity identity, LogIndex index, scoped CommandSpan span, WriteResult? told,
        GuardedWrite? guarded = null)
    {
        Outcomes.Record(identity, index, span, told, _options);
        guarded?.OmitShortenedValues();
        Observe(identity, index, span, told);
        return new CommandResult(CommandStatus.Applied, _state.Revision, 0, _state.RegionTime, told);
    }

    /// <summary>Tells <see cref="ApplyLoop.Observer"/> of a command that was decided now.</summary>
    public void Observe(in CommandIdentity identity, LogIndex index, scoped CommandSpan span, WriteResult? told) =>
        _observer?.Invoke(new AppliedCommand(
            Handle.Id, index, identity, _state.Revision, told, span.First.ToArray(), span.Last.ToArray(),
            span.EndsBeforeLast));

    /// <summary>
    /// The answer to a write that was executed before, or never will be; null = it is new.
    /// </summary>
    /// <param name="identity">Of the write.</param>
    /// <param name="firstKey">The least of its keys.</param>
    /// <param name="staysAhead">Its stamp is never changed, so that time may reach it.</param>
    public CommandResult? Known(in CommandIdentity identity, ReadOnlySpan<byte> firstKey, bool staysAhead)
    {
        if (identity.Stamp > _state.RegionTime + (staysAhead ? DecideAheadMax : StampAheadMax))
        {
            return new CommandResult(
                staysAhead ? CommandStatus.StampAhead : CommandStatus.BelowFloor, 0, _state.Floor, _state.StampTime);
        }

        return Outcomes.Find(identity, firstKey, Handle.Descriptor);
    }

    private static void Mutate(ApplyBatch batch, MutationKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value,
        ulong revision)
    {
        switch (kind)
        {
            case MutationKind.Put:
                batch.PutPlain(key, value, revision);
                break;
            case MutationKind.Delete:
                batch.Delete(ColumnFamily.Data, key);
                break;
            default:
                throw Invariant.Unreachable(kind);
        }
    }
}
