// Owns the list of this store's own lives: one row per start, never cut (18 bytes each). By it a store finds out from
// what others remember of it whether its folder is an older copy of itself (Life law).
using System.Buffers.Binary;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Log;
using Kv.Protocol.Raft.V1;
using Kv.Store.Meta;

namespace Kv.Store.Lives;

internal sealed class OwnLives
{
    private const int RowBytes = 18;
    private const byte Format = 1;

    private readonly SortedList<ulong, Life> _lives;
    private readonly ulong _incarnation;

    /// <summary>Of earlier lives than this one nothing is known for certain here.</summary>
    private readonly ulong _judgedFrom;

    private OwnLives(SortedList<ulong, Life> lives, ulong incarnation)
    {
        _lives = lives;
        _incarnation = incarnation;
        _judgedFrom = lives.LastOrDefault(static life => life.Value.IsApart, lives.First()).Key;
    }

    /// <summary>What tells this life from all others, of this store and of copies of it.</summary>
    public ulong Current => _lives[_incarnation].Mark;

    /// <summary>
    /// Begins a life, durably, before anything is sent: its row, and a tick that both engine and log hold. With
    /// <paramref name="isApart"/> the folder is known to have lost a part, and nobody in it votes: that others remember
    /// more of earlier lives is no news.
    /// </summary>
    public static OwnLives Begin(
        IEngine engine, ISharedLog log, Incarnation incarnation, ulong mark, bool isApart)
    {
        SortedList<ulong, Life> lives = Load(engine);
        var life = new Life(mark, log.LastFrame, isApart);
        lives[incarnation.Value] = life;
        var tick = EngineTick.First(incarnation, log, engine);
        using (IEngineBatch batch = engine.NewBatch())
        {
            Span<byte> row = stackalloc byte[RowBytes];
            row[0] = Format;
            BinaryPrimitives.WriteUInt64LittleEndian(row[1..], life.Mark);
            BinaryPrimitives.WriteUInt64LittleEndian(row[9..], life.Found);
            row[17] = (byte)(isApart ? 1 : 0);
            batch.Put(ColumnFamily.Meta, MetaKeys.Life(incarnation), row);
            tick.AddTo(batch);
            batch.Delete(ColumnFamily.Meta, MetaKeys.Loss);
            batch.Delete(ColumnFamily.Meta, MetaKeys.Refusal);
            engine.Write(batch, sync: true);
        }

        // This frame is the first of the life: none that others are told of has the number of one before.
        var marks = new LogBatch();
        marks.MarkEngine(tick.Number);
        log.Write(marks);
        return new OwnLives(lives, incarnation.Value);
    }

    /// <summary>
    /// Why what another store remembers of this one cannot be true of this folder; null = it is, or may be.
    /// </summary>
    public string? WhyNotMine(StoreMark remembered)
    {
        if (remembered.Incarnation > _incarnation)
        {
            return $"it remembers start {remembered.Incarnation} of this store, and this is start {_incarnation}";
        }

        if (remembered.Incarnation < _judgedFrom)
        {
            return null;
        }

        int place = _lives.IndexOfKey(remembered.Incarnation);
        if (place < 0 || _lives.Values[place].Mark != remembered.Life)
        {
            return $"it remembers another start {remembered.Incarnation} of this store than this directory does";
        }

        return place + 1 < _lives.Count && remembered.Frame > _lives.Values[place + 1].Found
            ? $"it remembers frame {remembered.Frame} of the raft log in start {remembered.Incarnation}, and this "
                + $"directory continued from frame {_lives.Values[place + 1].Found}"
            : null;
    }

    private static SortedList<ulong, Life> Load(IEngine engine)
    {
        var lives = new SortedList<ulong, Life>();
        using IEngineIterator rows = engine.Iterate(ColumnFamily.Meta, MetaKeys.LivesStart, MetaKeys.LivesEnd);
        for (rows.SeekToFirst(); rows.Valid; rows.Next())
        {
            ReadOnlySpan<byte> row = rows.Value;
            if (row.Length != RowBytes || row[0] != Format)
            {
                throw new MalformedDataException(
                    $"an incarnation record of {row.Length} bytes is not of a known format");
            }

            lives.Add(
                BinaryPrimitives.ReadUInt64BigEndian(rows.Key[1..]),
                new Life(
                    BinaryPrimitives.ReadUInt64LittleEndian(row[1..]),
                    BinaryPrimitives.ReadUInt64LittleEndian(row[9..]),
                    row[17] != 0));
        }

        return lives;
    }

    /// <param name="Mark">Drawn at its start.</param>
    /// <param name="Found">The newest frame that its start found in the raft log.</param>
    /// <param name="IsApart">That start found engine or log to be older than it was.</param>
    private readonly record struct Life(ulong Mark, ulong Found, bool IsApart);
}
