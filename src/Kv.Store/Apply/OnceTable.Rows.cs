// How tables of outcomes are read from their rows in meta, cut up by splits and joined by merges (Once law).
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Store.Meta;

namespace Kv.Store.Apply;

internal sealed partial class OnceTable
{
    /// <summary>Reads the region's rows as of the engine's current state, and the tail.</summary>
    public static OnceTable Load(
        IEngineReader engine, RegionDescriptor region, long bytesMax, ulong floor, OutcomeTail? tail = null) =>
        Read(ReadRows(engine, region.Id, known: null, tail), region, bytesMax, floor, out _);

    /// <summary>
    /// Split law: each part gets the outcomes that its range may be asked for, and the marks of all sessions. They keep
    /// their places in the log of the region that was split. Returns the tables of the parts.
    /// </summary>
    /// <param name="batch">Holds nothing of the table.</param>
    /// <param name="whole">The region's table; null = it is read from meta, to the same end.</param>
    /// <param name="tail">Of the region; the batch gives it a row of its own.</param>
    /// <param name="parts">The region as it is afterwards, then the new ones.</param>
    /// <param name="bytesMax">As ever.</param>
    /// <param name="floor">Of the region, and of all parts.</param>
    public static IReadOnlyList<OnceTable> Split(
        ApplyBatch batch, OnceTable? whole, OutcomeTail? tail, IReadOnlyList<RegionDescriptor> parts, long bytesMax,
            ulong floor)
    {
        List<(ulong Index, byte[] Bytes)> rows = ReadRows(batch.Engine, parts[0].Id, whole, tail);
        var tables = new List<OnceTable>(parts.Count);
        foreach (RegionDescriptor part in parts)
        {
            OnceTable table = Read(rows, part, bytesMax, floor, out List<ulong> dead);
            tables.Add(table);
            if (part.Id == parts[0].Id)
            {
                foreach (ulong row in dead)
                {
                    batch.Inner.Delete(ColumnFamily.Meta, MetaKeys.Outcomes(part.Id, new LogIndex(row)));
                }

                continue;
            }

            foreach ((ulong index, byte[] bytes) in rows)
            {
                if (table._rows.ContainsKey(index))
                {
                    batch.Inner.Put(ColumnFamily.Meta, MetaKeys.Outcomes(part.Id, new LogIndex(index)), bytes);
                }
            }
        }

        return tables;
    }

    /// <summary>
    /// Merge law: adds the outcomes of a region that is taken over, as one row at <paramref name="index"/>. Marks are
    /// the greater of both. Returns the joined table and the floor, which rises when both together are too much.
    /// </summary>
    /// <param name="batch">Holds nothing of either table.</param>
    /// <param name="source">
    /// The region that is taken over, its table, and its tail. Without a table it is read from meta.
    /// </param>
    /// <param name="joined">The one that takes it over, with both ranges, and its table before.</param>
    /// <param name="index">Place of the merge in its log.</param>
    /// <param name="bytesMax">As ever.</param>
    /// <param name="floor">The higher of both.</param>
    public static (OnceTable Table, ulong Floor) Join(
        ApplyBatch batch, (RegionDescriptor Region, OnceTable? Table, OutcomeTail? Tail) source,
        (RegionDescriptor Region, OnceTable? Table, OutcomeTail? Tail) joined, LogIndex index, long bytesMax,
            ulong floor)
    {
        OnceTable from = Read(
            ReadRows(batch.Engine, source.Region.Id, source.Table, source.Tail), source.Region, bytesMax, floor, out _);
        OnceTable table = Read(
            ReadRows(batch.Engine, joined.Region.Id, joined.Table, joined.Tail), joined.Region, bytesMax, floor,
            out List<ulong> dead);
        table._deadRows.AddRange(dead);
        table._openRow = from._sessions.Count > 0 ? index.Value : 0;
        foreach ((SessionId id, Session theirs) in from._sessions.OrderBy(static pair => pair.Key))
        {
            table.Join(id, theirs);
        }

        return (table, table.EndEntry(batch.Inner, floor, ageFloor: 0));
    }

    private void Join(SessionId id, Session theirs)
    {
        Session session = Touch(id);
        session.MaxStamp = Math.Max(session.MaxStamp, theirs.MaxStamp);
        if (theirs.Mark > session.Mark)
        {
            RaiseMark(session, theirs.Mark);
        }

        RowWriter.AddSession(id);
        foreach ((ulong sequence, Outcome outcome) in theirs.Outcomes.OrderBy(static pair => pair.Key))
        {
            for (Outcome? part = outcome; part is not null && sequence >= session.Mark; part = part.NextPart)
            {
                AddOutcome(
                    session, sequence, part.Stamp, part.First, part.Last, part.Revision, part.EndsBeforeLast,
                    part.Result);
                RowWriter.Add(
                    new CommandIdentity(id, sequence, part.Stamp, 0), part.First, part.Last, part.Revision,
                    part.EndsBeforeLast, part.Result);
            }
        }
    }

    /// <summary>
    /// The region's rows in log order. With the table at hand they are asked for one by one: a busy region deletes a
    /// row with nearly every write, and a walk passes all those until the engine has compacted them away.
    /// </summary>
    private static List<(ulong Index, byte[] Bytes)> ReadRows(
        IEngineReader engine, RegionId region, OnceTable? known, OutcomeTail? tail)
    {
        var found = new List<(ulong, byte[])>();
        if (known is not null)
        {
            foreach (ulong index in known._rows.Keys.Order())
            {
                byte[]? bytes = index == tail?.Index.Value
                    ? tail.Row
                    : engine.Get(ColumnFamily.Meta, MetaKeys.Outcomes(region, new LogIndex(index)));
                found.Add((index, bytes ?? throw Invariant.Unreachable(index)));
            }

            return found;
        }

        using IEngineIterator rows = engine.Iterate(
            ColumnFamily.Meta, MetaKeys.Outcomes(region, LogIndex.Zero), MetaKeys.OutcomesEnd(region));
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            found.Add((MetaKeys.OutcomesIndex(rows.Key).Value, rows.Value.ToArray()));
        }

        if (tail is not null)
        {
            // Always the newest.
            found.Add((tail.Index.Value, tail.Row));
        }

        return found;
    }

    private static OnceTable Read(
        IReadOnlyList<(ulong Index, byte[] Bytes)> rows, RegionDescriptor within, long bytesMax, ulong floor,
        out List<ulong> dead)
    {
        var table = new OnceTable(within, bytesMax);
        foreach ((ulong index, byte[] bytes) in rows)
        {
            table._openRow = index;
            OutcomeRowReader.Read(bytes, table.LoadSession, table.LoadOutcome);
        }

        table._openRow = 0;
        table.DropDead(floor);
        dead = [.. table._deadRows];
        table._deadRows.Clear();
        return table;
    }

    /// <summary>
    /// Rows come in log order, and each says how its session stood in memory then: the newest counts, also when it says
    /// less than one before. Then the session was forgotten in between and came back, and all that it had left in older
    /// rows is below the floor.
    /// </summary>
    private void LoadSession(SessionId id, ulong mark, ulong maxStamp)
    {
        Session session = Touch(id);
        session.MaxStamp = maxStamp;
        if (mark > session.Mark)
        {
            RaiseMark(session, mark);
        }
        else
        {
            session.Mark = mark;
        }
    }

    private void LoadOutcome(
        SessionId id, ulong sequence, ulong stamp, ulong revision, ReadOnlySpan<byte> firstKey,
            ReadOnlySpan<byte> lastKey, bool endsBeforeLast, ReadOnlySpan<byte> result)
    {
        Session session = _sessions[id];
        int lastToStart = lastKey.SequenceCompareTo(_within.Start);
        bool touches = (endsBeforeLast ? lastToStart > 0 : lastToStart >= 0)
            && firstKey.SequenceCompareTo(_within.End) < 0;
        if (touches && sequence >= session.Mark)
        {
            AddOutcome(
                session, sequence, stamp, firstKey, lastKey, revision, endsBeforeLast,
                    result.IsEmpty ? null : result.ToArray());
        }
    }
}
