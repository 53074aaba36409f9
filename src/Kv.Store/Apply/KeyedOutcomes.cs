// Owns the outcomes of a region's idempotency keys (Once law). They are rows in aux, in two generations: new outcomes
// go into one until the other has expired, which is then deleted as one range and takes over. Only the newest stamp of
// each generation is in memory, as a part of the applied state.
//
// Row: format (1 byte, = 1), revision (8 bytes), and the RememberedResult if there is one.
// Invariant: no outcome has a stamp, or was recorded at a region time, above the stamp of its generation.
using System.Buffers.Binary;
using Kv.Base;
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Apply;

/// <param name="FirstStamp">Of generation 0; 0 = it is empty.</param>
/// <param name="SecondStamp">Of generation 1.</param>
internal readonly record struct KeyedOutcomes(ulong FirstStamp, ulong SecondStamp)
{
    private const byte Format = 1;
    private const int HeadBytes = 1 + sizeof(ulong);

    public bool Exist => FirstStamp != 0 || SecondStamp != 0;

    /// <summary>Of the generation that expires next.</summary>
    public ulong OldestStamp => FirstStamp == 0 || SecondStamp == 0 ? NewestStamp : Math.Min(FirstStamp, SecondStamp);

    private ulong NewestStamp => Math.Max(FirstStamp, SecondStamp);

    /// <summary>An empty generation, or else the newer one.</summary>
    private int Current => FirstStamp == 0 || (SecondStamp != 0 && FirstStamp > SecondStamp) ? 0 : 1;

    public KeyedOutcomes MergedWith(KeyedOutcomes other) =>
        new(Math.Max(FirstStamp, other.FirstStamp), Math.Max(SecondStamp, other.SecondStamp));

    /// <summary>The recorded outcome; null = there is none.</summary>
    public CommandResult? Find(ApplyBatch batch, ReadOnlySpan<byte> key, ulong sequence, ulong regionTime)
    {
        for (int generation = 0; generation < OutcomeKeys.GenerationCount; generation++)
        {
            if (StampOf(generation) != 0
                && batch.Read(ColumnFamily.Aux, OutcomeKeys.Of(generation, key, sequence)) is { } row)
            {
                return Decode(row, regionTime);
            }
        }

        return null;
    }

    public KeyedOutcomes Record(
        ApplyBatch batch, ReadOnlySpan<byte> key, ulong sequence, ulong stamp, ulong revision, byte[]? result)
    {
        byte[] row = new byte[HeadBytes + (result?.Length ?? 0)];
        row[0] = Format;
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(1), revision);
        result?.CopyTo(row, HeadBytes);
        batch.Put(ColumnFamily.Aux, OutcomeKeys.Of(Current, key, sequence), row);

        // Above the other generation, so that this one stays the current one.
        ulong least = Math.Max(StampOf(Current), StampOf(1 - Current) + 1);
        return With(Current, Math.Max(stamp, least));
    }

    /// <summary>Deletes the generations whose stamps are all below the floor.</summary>
    public KeyedOutcomes Expire(ApplyBatch batch, RegionDescriptor region, ulong floor)
    {
        KeyedOutcomes left = this;
        for (int generation = 0; generation < OutcomeKeys.GenerationCount; generation++)
        {
            if (StampOf(generation) != 0 && StampOf(generation) < floor)
            {
                (byte[] start, byte[] end) = OutcomeKeys.Range(generation, region.Start, region.End);
                batch.DeleteRange(ColumnFamily.Aux, start, end);
                left = left.With(generation, 0);
            }
        }

        return left;
    }

    private static CommandResult Decode(ReadOnlySpan<byte> row, ulong regionTime)
    {
        if (row.Length < HeadBytes || row[0] != Format)
        {
            throw new MalformedDataException("the outcome of an idempotency key is not known to this version");
        }

        ulong revision = BinaryPrimitives.ReadUInt64LittleEndian(row[1..]);
        return new CommandResult(CommandStatus.Applied, revision, 0, regionTime)
        {
            Told = row.Length > HeadBytes ? RememberedResult.Restore(row[HeadBytes..], revision) : null,
        };
    }

    private ulong StampOf(int generation) => generation == 0 ? FirstStamp : SecondStamp;

    private KeyedOutcomes With(int generation, ulong stamp) =>
        generation == 0 ? this with { FirstStamp = stamp } : this with { SecondStamp = stamp };
}
