// Owns the bytes of the sections in a file of steps, as docs/internals/backup-format.md describes them.
using System.Buffers;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Archive;

/// <summary>A run of bytes in a file of steps, with their CRC-32C.</summary>
internal readonly record struct FileSection(long Offset, int Length, uint Checksum)
{
    public long End => Offset + Length;
}

/// <summary>A block of rows, whose keys rise from <paramref name="FirstKey"/> to <paramref name="LastKey"/>.</summary>
internal sealed record RowBlock(FileSection Section, byte[] FirstKey, byte[] LastKey);

internal static class StepFormat
{
    /// <summary>A greater one is rejected.</summary>
    public const byte Version = 1;

    /// <summary>The subdirectory of the restore points' directory.</summary>
    public const string FolderName = "steps";

    /// <summary>The length and the checksum of the summary.</summary>
    public const int TrailerBytes = 8;

    private const long UnixMsMax = 253_402_300_799_999;

    /// <summary>Its last byte is the version.</summary>
    public static ReadOnlySpan<byte> Header => "KVSTEPS\u0001"u8;

    public static void WriteBlockEntry(IBufferWriter<byte> index, RowBlock block)
    {
        var writer = new SpanWriter(index);
        WriteSection(writer, block.Section);
        writer.WriteBytes(block.FirstKey);
        writer.WriteBytes(block.LastKey);
    }

    public static List<RowBlock> ReadIndex(byte[] bytes)
    {
        List<RowBlock> blocks = [];
        for (var reader = new SpanReader(bytes); !reader.AtEnd;)
        {
            blocks.Add(
                new RowBlock(ReadSection(ref reader), reader.ReadBytes().ToArray(), reader.ReadBytes().ToArray()));
        }

        return blocks;
    }

    /// <summary>Each step's revisions, as the ranges in which they differ from those of the step before.</summary>
    public static void WriteRevisions(IBufferWriter<byte> output, IEnumerable<RevisionMap> ofSteps)
    {
        var writer = new SpanWriter(output);
        RevisionMap before = RevisionMap.Zero;
        foreach (RevisionMap map in ofSteps)
        {
            (KeyInterval Keys, ulong Revision)[] changed =
            [
                .. map.Within(KeyInterval.All)
                    .Where(span => before.Within(span.Keys).Any(old => old.Revision != span.Revision)),
            ];
            writer.WriteVarUInt64((ulong)changed.Length);
            foreach ((KeyInterval keys, ulong revision) in changed)
            {
                WriteRange(writer, keys);
                writer.WriteVarUInt64(revision);
            }

            before = map;
        }
    }

    public static List<RevisionMap> ReadRevisions(byte[] bytes)
    {
        List<RevisionMap> ofSteps = [];
        RevisionMap map = RevisionMap.Zero;
        for (var reader = new SpanReader(bytes); !reader.AtEnd;)
        {
            for (ulong left = reader.ReadVarUInt64(); left > 0; left--)
            {
                map = map.With(ReadRange(ref reader), reader.ReadVarUInt64());
            }

            ofSteps.Add(map);
        }

        return ofSteps;
    }

    public static void WriteSummary(
        IBufferWriter<byte> output, StepSummary summary, FileSection index, FileSection revisions)
    {
        var writer = new SpanWriter(output);
        writer.WriteUInt64(summary.Name.Timeline.Value);
        writer.WriteVarUInt64((ulong)summary.Name.First);
        writer.WriteVarUInt64((ulong)summary.Name.Last);
        writer.WriteUInt64(summary.ClusterId);
        writer.WriteUInt64(summary.PreviousStamp);
        writer.WriteUInt64(summary.Stamp);
        WriteSection(writer, index);
        WriteSection(writer, revisions);
        foreach (ArchivedStep step in summary.Steps)
        {
            writer.WriteVarUInt64((ulong)step.Time.ToUnixTimeMilliseconds());
            writer.WriteVarUInt64(
                (ulong)((step.RegionTime - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond));
            writer.WriteVarUInt64((ulong)step.Uptime.TotalMilliseconds);
            writer.WriteVarUInt64(step.FollowsDowntime ? 1UL : 0);
        }

        foreach (ClearedRange cleared in summary.Clears)
        {
            writer.WriteVarUInt64((ulong)cleared.Step);
            WriteRange(writer, cleared.Keys);
        }
    }

    /// <exception cref="MalformedDataException">The bytes are not the summary of a file with this name.</exception>
    public static (StepSummary Summary, FileSection Index, FileSection Revisions) ReadSummary(
        byte[] bytes, StepName name)
    {
        var reader = new SpanReader(bytes);
        if (reader.ReadUInt64() != name.Timeline.Value || reader.ReadVarUInt64() != (ulong)name.First
            || reader.ReadVarUInt64() != (ulong)name.Last)
        {
            throw new MalformedDataException("the file holds other steps than its name says");
        }

        (ulong cluster, ulong previousStamp) = (reader.ReadUInt64(), reader.ReadUInt64());
        ulong stamp = reader.ReadUInt64();
        (FileSection index, FileSection revisions) = (ReadSection(ref reader), ReadSection(ref reader));
        List<ArchivedStep> steps = [];
        for (long number = name.First; number <= name.Last; number++)
        {
            steps.Add(new ArchivedStep(
                number,
                DateTimeOffset.FromUnixTimeMilliseconds(ReadNumber(ref reader, UnixMsMax)),
                Client.Core.ViewReader.TimeOf(reader.ReadVarUInt64()),
                TimeSpan.FromMilliseconds(ReadNumber(ref reader, UnixMsMax)))
            {
                FollowsDowntime = ReadNumber(ref reader, max: 1) == 1,
            });
        }

        List<ClearedRange> clears = [];
        while (!reader.AtEnd)
        {
            clears.Add(new ClearedRange(ReadNumber(ref reader, name.Last), ReadRange(ref reader)));
        }

        return (new StepSummary(name, cluster, previousStamp, stamp, steps, clears), index, revisions);
    }

    private static void WriteSection(SpanWriter writer, FileSection section)
    {
        writer.WriteVarUInt64((ulong)section.Offset);
        writer.WriteVarUInt64((ulong)section.Length);
        writer.WriteUInt32(section.Checksum);
    }

    private static FileSection ReadSection(ref SpanReader reader) =>
        new(ReadNumber(ref reader, long.MaxValue / 2), reader.ReadVarInt32(Array.MaxLength), reader.ReadUInt32());

    private static void WriteRange(SpanWriter writer, KeyInterval keys)
    {
        writer.WriteBytes(keys.Start.Span);
        writer.WriteBytes(keys.End.Span);
    }

    private static KeyInterval ReadRange(ref SpanReader reader)
    {
        var keys = new KeyInterval(ByteString.CopyFrom(reader.ReadBytes()), ByteString.CopyFrom(reader.ReadBytes()));
        return keys.IsEmpty ? throw new MalformedDataException("a range ends before its start") : keys;
    }

    private static long ReadNumber(ref SpanReader reader, long max) =>
        reader.ReadVarUInt64() is var number && number <= (ulong)max
            ? (long)number
            : throw new MalformedDataException($"it has the number {number}, above {max}");
}
