// Owns the bytes of the holds that a staged transaction lists: for each its sequence and stamp (varints), and the start
// and end of its keys (length-prefixed), one after the other to the end.
using System.Buffers;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Protocol.Commands;

/// <summary>The holds of a parallel commit as commands and records hold them, with internal keys.</summary>
public static class StagedHolds
{
    /// <summary>Most regions of a parallel commit.</summary>
    public const int CountMax = 8;

    public static KeySpan SpanOf(StagedHold hold) => new() { StartKey = hold.StartKey, EndKey = hold.EndKey };

    /// <summary>From the caller's keys.</summary>
    public static byte[] Encode(IEnumerable<StagedHold> holds)
    {
        var output = new ArrayBufferWriter<byte>();
        var writer = new SpanWriter(output);
        foreach (StagedHold hold in holds)
        {
            writer.WriteVarUInt64(hold.Sequence);
            writer.WriteVarUInt64(hold.Stamp);
            writer.WriteBytes(KeySpace.ToInternal(hold.StartKey.Span));
            writer.WriteBytes(KeySpace.ToInternal(hold.EndKey.Span));
        }

        return output.WrittenSpan.ToArray();
    }

    /// <summary>With the caller's keys.</summary>
    public static List<StagedHold> Decode(ReadOnlySpan<byte> bytes)
    {
        List<StagedHold> holds = [];
        var reader = new SpanReader(bytes);
        while (!reader.AtEnd)
        {
            holds.Add(new StagedHold
            {
                Sequence = reader.ReadVarUInt64(),
                Stamp = reader.ReadVarUInt64(),
                StartKey = ByteString.CopyFrom(KeySpace.StartToUser(reader.ReadBytes())),
                EndKey = ByteString.CopyFrom(KeySpace.StartToUser(reader.ReadBytes())),
            });
        }

        return holds;
    }

    /// <summary>The spans that do not lie wholly in the region, as <see cref="KeySpans"/> reads them.</summary>
    public static byte[] SpansOutside(ReadOnlySpan<byte> bytes, RegionDescriptor region)
    {
        var output = new ArrayBufferWriter<byte>(bytes.Length);
        var writer = new SpanWriter(output);
        var reader = new SpanReader(bytes);
        while (!reader.AtEnd)
        {
            reader.ReadVarUInt64();
            reader.ReadVarUInt64();
            ReadOnlySpan<byte> start = reader.ReadBytes();
            ReadOnlySpan<byte> end = reader.ReadBytes();
            if (!region.Contains(start) || end.SequenceCompareTo(region.End) > 0)
            {
                writer.WriteBytes(start);
                writer.WriteBytes(end);
            }
        }

        return output.WrittenSpan.ToArray();
    }
}
