// Owns the outcomes of identified writes of one region (Once law): what makes a retry get the first outcome instead of
// a second effect. Part of the replicated state: every peer computes the same table from the same log, and a table
// loaded from meta equals the one that was never unloaded. Therefore everything here depends on log order and log
// content only.
//
// Invariants: an outcome is kept while its stamp is not below the floor and its sequence not below its session's mark;
// a row stays in meta while it holds such an outcome or is the newest row of a session, because the newest row carries
// the session's mark. Only outcomes whose span touches the region's range count: a row that a split left to both sides
// holds others as well.
using System.Runtime.InteropServices;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

internal enum OnceVerdict : byte
{
    /// <summary>Never seen: execute and record.</summary>
    New = 0,

    /// <summary>Executed before: answer with the recorded outcome.</summary>
    Duplicate = 1,

    /// <summary>Stamped below the floor: refuse, never execute.</summary>
    BelowFloor = 2,

    /// <summary>Below what the session has acknowledged: a stray copy; refuse, never execute.</summary>
    BelowMark = 3,
}

internal sealed partial class OnceTable
{
    public const long SessionBytes = 128;
    public const long OutcomeBytes = 64;

    /// <summary>When outcomes take too much, the floor rises until they take this many quarters of it.</summary>
    public const long KeptQuarters = 3;

    private readonly Dictionary<SessionId, Session> _sessions = [];
    private readonly Dictionary<ulong, Row> _rows = [];
    private readonly List<ulong> _deadRows = [];
    private readonly RegionDescriptor _within;
    private readonly long _bytesMax;
    private readonly Func<SessionId, (ulong Mark, ulong MaxStamp)> _markOf;
    private ulong _openRow;
    private OutcomeRowWriter? _row;

    // With many regions, a tail and an outcome live until the region's next write, and so survive a collection. So the
    // next ones reuse them. The spare tail is the one before the present: apply may go back by one entry, not by two.
    private OutcomeTail? _spareTail;
    private Outcome? _spareOutcome;

    public OnceTable(RegionDescriptor within, long bytesMax)
    {
        _within = within;
        _bytesMax = bytesMax;
        _markOf = MarkOf;
    }

    /// <summary>Bytes counted against the bound; the same on every peer at the same applied index.</summary>
    public long Bytes { get; private set; }

    /// <summary>An estimate that includes the objects and the dictionaries. Nothing that is applied uses it.</summary>
    public long MemoryBytes => Bytes + (80L * OutcomeCount) + (64L * _rows.Count) + (200L * _sessions.Count);

    public int OutcomeCount { get; private set; }

    public int RowCount => _rows.Count;

    private OutcomeRowWriter RowWriter => _row ??= OutcomeRowWriter.Rent();

    /// <summary>
    /// Whether the write was executed before; if so, its revision and what else <see cref="RememberedResult"/> keeps.
    /// </summary>
    public OnceVerdict Check(
        in CommandIdentity identity, ReadOnlySpan<byte> firstKey, ulong floor, out ulong revision, out byte[]? result)
    {
        revision = 0;
        result = null;
        if (identity.Stamp < floor)
        {
            return OnceVerdict.BelowFloor;
        }

        if (!_sessions.TryGetValue(identity.Session, out Session? session))
        {
            return OnceVerdict.New;
        }

        if (identity.Sequence < session.Mark)
        {
            return OnceVerdict.BelowMark;
        }

        if (session.Outcomes.TryGetValue(identity.Sequence, out Outcome? outcome))
        {
            for (Outcome? part = outcome; part is not null; part = part.NextPart)
            {
                if (part.Covers(firstKey))
                {
                    revision = part.Revision;
                    result = part.Result;
                    return OnceVerdict.Duplicate;
                }
            }
        }

        return OnceVerdict.New;
    }

    /// <summary>
    /// Records an executed write of the entry at <paramref name="index"/>; its keys span [first, last], or [first,
    /// last) when <paramref name="endsBeforeLast"/>.
    /// </summary>
    public void Record(
        in CommandIdentity identity, LogIndex index, ReadOnlySpan<byte> firstKey, ReadOnlySpan<byte> lastKey,
            ulong revision, bool endsBeforeLast = false, byte[]? result = null)
    {
        Invariant.Require(_openRow == 0 || _openRow == index.Value);
        _openRow = index.Value;
        Session session = Touch(identity.Session);
        session.MaxStamp = Math.Max(session.MaxStamp, identity.Stamp);
        AddOutcome(session, identity.Sequence, identity.Stamp, firstKey, lastKey, revision, endsBeforeLast, result);
        RowWriter.Add(identity, firstKey, lastKey, revision, endsBeforeLast, result);
        if (identity.LowestUnacknowledged > session.Mark)
        {
            RaiseMark(session, identity.LowestUnacknowledged);
        }
    }

    /// <summary>
    /// Ends an entry: writes its row, lets the floor rise by age or bytes, and deletes rows that nothing needs. Returns
    /// the floor.
    /// </summary>
    public ulong EndEntry(IEngineBatch batch, ulong floor, ulong ageFloor)
    {
        if (_openRow != 0)
        {
            Put(batch, _openRow, EndRow());
            _openRow = 0;
        }

        floor = RaiseFloor(floor, ageFloor);
        DeleteDeadRows(batch, unwritten: 0);
        return floor;
    }

    /// <summary>
    /// The same, but a small row becomes the tail. The one that was there gets a row of its own if it still counts.
    /// </summary>
    public ulong EndEntry(IEngineBatch batch, ulong floor, ulong ageFloor, ref OutcomeTail? tail)
    {
        ulong unwritten = tail?.Index.Value ?? 0;
        if (_openRow != 0)
        {
            if (tail is not null && _rows.ContainsKey(unwritten))
            {
                Put(batch, unwritten, tail.Row);
                unwritten = 0;
            }

            ReadOnlySpan<byte> row = EndRow();
            if (row.Length <= OutcomeTail.RowBytesMax)
            {
                OutcomeTail next = OutcomeTail.Of(new LogIndex(_openRow), row, _spareTail);
                _spareTail = tail;
                tail = next;
            }
            else
            {
                Put(batch, _openRow, row);
                tail = null;
            }

            _openRow = 0;
        }

        floor = RaiseFloor(floor, ageFloor);
        if (tail is not null && !_rows.ContainsKey(tail.Index.Value))
        {
            _deadRows.Remove(tail.Index.Value);
            tail = null;
        }

        DeleteDeadRows(batch, unwritten);
        return floor;
    }

    /// <summary>The open row's bytes, valid until this thread begins another row.</summary>
    private ReadOnlySpan<byte> EndRow()
    {
        OutcomeRowWriter writer = RowWriter;
        _row = null;
        return writer.End(_markOf);
    }

    private ulong RaiseFloor(ulong floor, ulong ageFloor)
    {
        if (ageFloor > floor)
        {
            floor = ageFloor;
            DropDead(floor);
        }

        if (Bytes > _bytesMax)
        {
            floor = Math.Max(floor, FloorForBytes(_bytesMax / 4 * KeptQuarters));
            DropDead(floor);
        }

        return floor;
    }

    private void Put(IEngineBatch batch, ulong row, ReadOnlySpan<byte> bytes)
    {
        Span<byte> key = stackalloc byte[17];
        MetaKeys.WriteOutcomes(key, _within.Id, new LogIndex(row));
        batch.Put(ColumnFamily.Meta, key, bytes);
    }

    private void DeleteDeadRows(IEngineBatch batch, ulong unwritten)
    {
        Span<byte> key = stackalloc byte[17];
        foreach (ulong row in _deadRows)
        {
            if (row != unwritten)
            {
                MetaKeys.WriteOutcomes(key, _within.Id, new LogIndex(row));
                batch.Delete(ColumnFamily.Meta, key);
            }
        }

        _deadRows.Clear();
    }

    private (ulong Mark, ulong MaxStamp) MarkOf(SessionId id)
    {
        Session session = _sessions[id];
        return (session.Mark, session.MaxStamp);
    }

    /// <summary>Finds or makes the session and makes the open row its newest.</summary>
    private Session Touch(SessionId id)
    {
        ref Session? session = ref CollectionsMarshal.GetValueRefOrAddDefault(_sessions, id, out bool known);
        if (!known)
        {
            session = new Session();
            Bytes += SessionBytes;
        }

        if (session!.NewestRow != _openRow)
        {
            RowAt(_openRow).NewestOf++;
            if (session.NewestRow != 0)
            {
                ref Row old = ref KnownRow(session.NewestRow);
                old.NewestOf--;
                Bury(session.NewestRow, old);
            }

            session.NewestRow = _openRow;
        }

        return session;
    }

    private void AddOutcome(
        Session session, ulong sequence, ulong stamp, ReadOnlySpan<byte> firstKey, ReadOnlySpan<byte> lastKey,
            ulong revision, bool endsBeforeLast, byte[]? result)
    {
        Outcome outcome = NewOutcome(firstKey, lastKey, endsBeforeLast, result);
        ref Outcome? slot = ref CollectionsMarshal.GetValueRefOrAddDefault(session.Outcomes, sequence, out _);
        (outcome.Row, outcome.Stamp, outcome.Revision, outcome.NextPart) = (_openRow, stamp, revision, slot);
        slot = outcome;
        RowAt(_openRow).Live++;
        OutcomeCount++;
        Bytes += slot.Bytes;
    }

    private Outcome NewOutcome(
        ReadOnlySpan<byte> firstKey, ReadOnlySpan<byte> lastKey, bool endsBeforeLast, byte[]? result)
    {
        bool isPlain = !endsBeforeLast && result is null;
        bool isOneKey = firstKey.SequenceEqual(lastKey);
        if (isPlain && isOneKey && _spareOutcome is { } spare && spare.First.Length == firstKey.Length)
        {
            _spareOutcome = null;
            firstKey.CopyTo(spare.First);
            return spare;
        }

        byte[] first = firstKey.ToArray();
        byte[] last = isOneKey ? first : lastKey.ToArray();
        return isPlain
            ? new Outcome { First = first, Last = last }
            : new GuardedOutcome(endsBeforeLast, result) { First = first, Last = last };
    }

    private ref Row RowAt(ulong index) => ref CollectionsMarshal.GetValueRefOrAddDefault(_rows, index, out _);

    private ref Row KnownRow(ulong index)
    {
        ref Row row = ref CollectionsMarshal.GetValueRefOrAddDefault(_rows, index, out bool isKnown);
        Invariant.Require(isKnown);
        return ref row;
    }

    private void RaiseMark(Session session, ulong mark)
    {
        ulong from = session.Mark;
        session.Mark = mark;
        if (session.Outcomes.Count == 0)
        {
            return;
        }

        if (mark - from <= (ulong)session.Outcomes.Count)
        {
            for (ulong sequence = from; sequence < mark; sequence++)
            {
                Forget(session, sequence);
            }

            return;
        }

        // A wide jump over few outcomes: walking what is held is shorter. Removing while walking is allowed by
        // Dictionary.
        foreach (ulong sequence in session.Outcomes.Keys)
        {
            if (sequence < mark)
            {
                Forget(session, sequence);
            }
        }
    }

    private void Forget(Session session, ulong sequence)
    {
        if (session.Outcomes.Remove(sequence, out Outcome? outcome))
        {
            for (Outcome? part = outcome; part is not null; part = part.NextPart)
            {
                Release(part);
            }
        }
    }

    private void Release(Outcome part)
    {
        ref Row row = ref KnownRow(part.Row);
        row.Live--;
        OutcomeCount--;
        Bytes -= part.Bytes;
        Bury(part.Row, row);
        bool isPlain = part is not GuardedOutcome && part.NextPart is null;
        bool isOneShortKey = ReferenceEquals(part.First, part.Last) && part.First.Length <= OutcomeTail.RowBytesMax;
        if (isPlain && isOneShortKey)
        {
            _spareOutcome = part;
        }
    }

    private void Bury(ulong index, Row row)
    {
        Invariant.Require(row.Live >= 0 && row.NewestOf >= 0);
        if (row.Live == 0 && row.NewestOf == 0 && index != _openRow)
        {
            _rows.Remove(index);
            _deadRows.Add(index);
        }
    }

    private void DropDead(ulong floor)
    {
        foreach ((SessionId id, Session session) in _sessions)
        {
            foreach (ulong sequence in session.Outcomes.Keys)
            {
                DropDeadParts(session, sequence, floor);
            }

            if (session.Outcomes.Count == 0 && session.MaxStamp < floor)
            {
                _sessions.Remove(id);
                Bytes -= SessionBytes;
                ref Row row = ref KnownRow(session.NewestRow);
                row.NewestOf--;
                Bury(session.NewestRow, row);
            }
        }

        // Rows die in an order that depends on dictionaries; what is deleted does not, but keep the batch the same
        // everywhere.
        _deadRows.Sort();
    }

    /// <summary>
    /// Parts of one sequence should share the stamp, but a client may not keep to that; each part goes by its own, so
    /// that the table depends on nothing but the rows.
    /// </summary>
    private void DropDeadParts(Session session, ulong sequence, ulong floor)
    {
        ref Outcome? head = ref CollectionsMarshal.GetValueRefOrNullRef(session.Outcomes, sequence)!;
        Outcome? kept = null;
        Outcome? last = null;
        for (Outcome? part = head; part is not null; part = part.NextPart)
        {
            if (part.Stamp < floor)
            {
                Release(part);
                continue;
            }

            kept ??= part;
            if (last is not null)
            {
                last.NextPart = part;
            }

            last = part;
        }

        if (kept is null)
        {
            session.Outcomes.Remove(sequence);
            return;
        }

        last!.NextPart = null;
        head = kept;
    }

    private ulong FloorForBytes(long target)
    {
        var stamps = new List<(ulong Stamp, long Bytes)>();
        foreach (Session session in _sessions.Values)
        {
            stamps.Add((session.MaxStamp, SessionBytes));
            foreach (Outcome outcome in session.Outcomes.Values)
            {
                for (Outcome? part = outcome; part is not null; part = part.NextPart)
                {
                    stamps.Add((part.Stamp, part.Bytes));
                }
            }
        }

        stamps.Sort((a, b) => a.Stamp.CompareTo(b.Stamp));
        long left = Bytes;
        ulong floor = 0;
        foreach ((ulong stamp, long bytes) in stamps)
        {
            if (left <= target && stamp >= floor)
            {
                break;
            }

            left -= bytes;
            floor = stamp + 1;
        }

        return floor;
    }

    private sealed class Session
    {
        public Dictionary<ulong, Outcome> Outcomes { get; } = [];

        public ulong Mark { get; set; }

        public ulong MaxStamp { get; set; }

        public ulong NewestRow { get; set; }
    }

    private class Outcome
    {
        public ulong Row { get; set; }

        public ulong Stamp { get; set; }

        public ulong Revision { get; set; }

        public required byte[] First { get; init; }

        public required byte[] Last { get; init; }

        /// <summary>Another part of the same sequence: a batch whose retry was cut by a split.</summary>
        public Outcome? NextPart { get; set; }

        public virtual long Bytes => OutcomeBytes + First.Length + (ReferenceEquals(First, Last) ? 0 : Last.Length);

        /// <summary>See <see cref="RememberedResult"/>; null = applied, and nothing more to tell.</summary>
        public virtual byte[]? Result => null;

        /// <summary>Whether the last key is the end of a range and not one of its keys.</summary>
        public virtual bool EndsBeforeLast => false;

        public virtual bool Covers(ReadOnlySpan<byte> key) =>
            key.SequenceCompareTo(First) >= 0 && key.SequenceCompareTo(Last) <= 0;
    }

    /// <summary>What only few writes leave behind, so that all others stay small.</summary>
    private sealed class GuardedOutcome(bool endsBeforeLast, byte[]? result) : Outcome
    {
        public override long Bytes => base.Bytes + (result?.Length ?? 0);

        public override byte[]? Result => result;

        public override bool EndsBeforeLast => endsBeforeLast;

        public override bool Covers(ReadOnlySpan<byte> key) =>
            base.Covers(key) && !(endsBeforeLast && key.SequenceEqual(Last));
    }

    private struct Row
    {
        public int Live { get; set; }

        public int NewestOf { get; set; }
    }
}
