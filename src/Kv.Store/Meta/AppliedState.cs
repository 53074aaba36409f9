using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Meta;

/// <summary>
/// What a region's apply has reached. Written in the same batch as the effects, so that after any crash data and this
/// agree (Cut law: index and term).
/// </summary>
/// <param name="Index">Last applied entry.</param>
/// <param name="Term">Its term.</param>
/// <param name="Revision">Region counter, raised by one per applied command (Revision law).</param>
/// <param name="RegionTime">Newest time any applied entry carried, in microseconds; never goes back.</param>
/// <param name="Floor">Writes stamped below are refused unexecuted (Once law).</param>
internal readonly record struct AppliedState(LogIndex Index, Term Term, ulong Revision, ulong RegionTime, ulong Floor)
{
    /// <summary>Most that the state alone takes.</summary>
    public const int BytesMax = PlainBytes + sizeof(uint) + KeptBytes + KeyedBytes + SiteBytesMax;

    /// <summary>Of a row of meta, with the newest outcomes.</summary>
    public const int RowBytesMax = BytesMax + sizeof(ulong) + OutcomeTail.RowBytesMax;

    private const int PlainBytes = 41;
    private const int KeptBytes = 2 * sizeof(ulong);
    private const int KeyedBytes = 2 * sizeof(ulong);
    private const int SiteBytesMax = 1 + byte.MaxValue;
    private const byte Format = 1;

    // Added to the format for what follows: marks, kept changes, keyed outcomes, site, tail.
    private const byte HasTail = 1;
    private const byte HasMarks = 2;
    private const byte HasKept = 4;
    private const byte HasKeyed = 8;
    private const byte HasSite = 16;

    /// <summary>The newest outcome row, if it stands here; null = all have rows of their own.</summary>
    public OutcomeTail? Tail { get; init; }

    /// <summary>Keys at which transactions have left something (Verdict law).</summary>
    public uint MarkedKeys { get; init; }

    /// <summary>What the region remembers for watchers (Change law).</summary>
    public KeptChanges Kept { get; init; }

    /// <summary>The outcomes of idempotency keys (Once law).</summary>
    public KeyedOutcomes Keyed { get; init; }

    /// <summary>The write mode, and the views of standbys; null = it has neither.</summary>
    public SiteState? Site { get; init; }

    /// <summary>
    /// What a write sent now is stamped with. Where time stands still, because a clock that was ahead is right again,
    /// the floor passes it once enough outcomes have come together.
    /// </summary>
    public ulong StampTime => Math.Max(RegionTime, Floor);

    /// <summary>The state alone; returns how long it is.</summary>
    public int Write(Span<byte> destination)
    {
        destination[0] = Format;
        BinaryPrimitives.WriteUInt64LittleEndian(destination[1..], Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[9..], Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[17..], Revision);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[25..], RegionTime);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[33..], Floor);
        int length = PlainBytes;
        if (MarkedKeys != 0)
        {
            destination[0] += HasMarks;
            BinaryPrimitives.WriteUInt32LittleEndian(destination[length..], MarkedKeys);
            length += sizeof(uint);
        }

        if (Kept.Exists)
        {
            destination[0] += HasKept;
            BinaryPrimitives.WriteUInt64LittleEndian(destination[length..], Kept.Until);
            BinaryPrimitives.WriteUInt64LittleEndian(destination[(length + sizeof(ulong))..], Kept.Floor);
            length += KeptBytes;
        }

        if (Keyed.Exist)
        {
            destination[0] += HasKeyed;
            BinaryPrimitives.WriteUInt64LittleEndian(destination[length..], Keyed.FirstStamp);
            BinaryPrimitives.WriteUInt64LittleEndian(destination[(length + sizeof(ulong))..], Keyed.SecondStamp);
            length += KeyedBytes;
        }

        if (Site is not null)
        {
            destination[0] += HasSite;
            int siteBytes = destination[length++] = checked((byte)Site.CalculateSize());
            Site.WriteTo(destination.Slice(length, siteBytes));
            length += siteBytes;
        }

        return length;
    }

    /// <summary>The whole row of meta; returns how long it is.</summary>
    public int WriteRow(Span<byte> destination)
    {
        int length = Write(destination);
        if (Tail is null)
        {
            return length;
        }

        destination[0] += HasTail;
        BinaryPrimitives.WriteUInt64LittleEndian(destination[length..], Tail.Index.Value);
        Tail.Row.CopyTo(destination[(length + sizeof(ulong))..]);
        return length + sizeof(ulong) + Tail.Row.Length;
    }

    /// <summary>Reads the state alone, or a row of meta.</summary>
    public static AppliedState Read(ReadOnlySpan<byte> bytes)
    {
        int flags = bytes.IsEmpty ? -1 : bytes[0] - Format;
        bool hasTail = (flags & HasTail) != 0;
        int keptAt = PlainBytes + ((flags & HasMarks) != 0 ? sizeof(uint) : 0);
        int keyedAt = keptAt + ((flags & HasKept) != 0 ? KeptBytes : 0);
        int siteAt = keyedAt + ((flags & HasKeyed) != 0 ? KeyedBytes : 0);
        int length = siteAt;
        if ((flags & HasSite) != 0)
        {
            length += 1 + (siteAt < bytes.Length ? bytes[siteAt] : 0);
        }

        if (flags is < 0 or > (HasTail | HasMarks | HasKept | HasKeyed | HasSite)
            || (hasTail ? bytes.Length <= length + sizeof(ulong) : bytes.Length != length))
        {
            throw new MalformedDataException($"applied state of {bytes.Length} bytes is not of a known format");
        }

        return new AppliedState(
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes[1..])),
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(bytes[9..])),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[17..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[25..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[33..]))
        {
            MarkedKeys = keptAt > PlainBytes ? BinaryPrimitives.ReadUInt32LittleEndian(bytes[PlainBytes..]) : 0,
            Kept = keyedAt == keptAt ? default : new KeptChanges(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[keptAt..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[(keptAt + sizeof(ulong))..])),
            Keyed = siteAt == keyedAt ? default : new KeyedOutcomes(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[keyedAt..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[(keyedAt + sizeof(ulong))..])),
            Site = length == siteAt ? null : ReadSite(bytes[(siteAt + 1)..length]),
            Tail = hasTail
                ? new OutcomeTail(
                    new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes[length..])),
                    bytes[(length + sizeof(ulong))..].ToArray())
                : null,
        };
    }

    private static SiteState ReadSite(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return SiteState.Parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new MalformedDataException($"the write mode of an applied state cannot be read: {e.Message}");
        }
    }
}
