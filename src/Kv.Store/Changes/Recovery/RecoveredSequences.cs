// Owns what an unsafe recovery does to sequences: the lost replicas may have handed out numbers that this one never
// saw. The new positions are in the recovery's own batch, so the region serves no number before them.
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Changes;

internal static class RecoveredSequences
{
    /// <summary>Advances each sequence of the range that can be read. The engine has all earlier writes.</summary>
    public static void Advance(byte[] start, byte[] end, ApplyBatch batch)
    {
        for (byte[]? from = start; from is not null && from.AsSpan().SequenceCompareTo(end) < 0;)
        {
            from = AdvanceUntilCorrupt(from, end, batch);
        }
    }

    /// <summary>Returns the first key after the corrupt table that ended the walk; null = none is left.</summary>
    private static byte[]? AdvanceUntilCorrupt(byte[] start, byte[] end, ApplyBatch batch)
    {
        byte[] reached = start;
        try
        {
            using IEngineIterator rows = batch.Engine.Walk(ColumnFamily.Aux, start, end);
            for (rows.SeekToFirst(); rows.Valid; rows.Next())
            {
                ReadOnlySpan<byte> record = rows.Value;
                if (AuxRecord.ReadSequence(record) is > 0 and long next)
                {
                    reached = rows.Key.ToArray();
                    batch.Put(ColumnFamily.Aux, reached, AuxRecord.Of(
                        SequenceGap.Add(next, SequenceGap.Default), AuxRecord.ReadExpiry(record),
                        AuxRecord.ReadMarks(record), AuxRecord.ReadNote(record))!);
                }
            }

            return null;
        }
        catch (EngineDamagedException)
        {
            return batch.Engine.DamagedTables
                .Where(static table => table.Family == ColumnFamily.Aux)
                .Where(table => table.LastKey.AsSpan().SequenceCompareTo(reached) >= 0)
                .Select(static table => (byte[])[.. table.LastKey, 0])
                .Min(Base.KeyOrder.Instance);
        }
    }
}
