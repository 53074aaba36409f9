// Owns what is known of a snapshot whose files lie on this store's disk, and its form as install marker in meta
// (docs/internals/on-disk-format.md): all that is needed to finish the install after any crash.
using System.Buffers;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Snapshots;

/// <summary>One file of a snapshot.</summary>
internal readonly record struct SnapshotPart(SnapshotFileKind Kind, long Bytes, uint Crc);

/// <param name="Number">Names the files; drawn by this store, never taken from the wire.</param>
/// <param name="Descriptor">The region as of the snapshot.</param>
/// <param name="Index">Last entry whose effects are in it.</param>
/// <param name="Term">Term of that entry.</param>
/// <param name="Parts">Its files in the order in which they travel: data, aux, state.</param>
internal sealed record SnapshotContent(
    ulong Number, RegionDescriptor Descriptor, LogIndex Index, Term Term, IReadOnlyList<SnapshotPart> Parts)
{
    /// <summary>What every snapshot consists of, in this order.</summary>
    public static readonly IReadOnlyList<SnapshotFileKind> Kinds =
        [SnapshotFileKind.Data, SnapshotFileKind.Aux, SnapshotFileKind.State];

    private const byte Format = 1;

    public long Bytes
    {
        get
        {
            long bytes = 0;
            foreach (SnapshotPart part in Parts)
            {
                bytes = checked(bytes + part.Bytes);
            }

            return bytes;
        }
    }

    public byte[] Encode()
    {
        var output = new ArrayBufferWriter<byte>();
        var writer = new SpanWriter(output);
        writer.WriteByte(Format);
        writer.WriteVarUInt64(Number);
        writer.WriteVarUInt64(Index.Value);
        writer.WriteVarUInt64(Term.Value);
        writer.WriteVarUInt64((ulong)Parts.Count);
        foreach (SnapshotPart part in Parts)
        {
            writer.WriteByte((byte)part.Kind);
            writer.WriteVarUInt64((ulong)part.Bytes);
            writer.WriteUInt32(part.Crc);
        }

        writer.WriteBytes(Descriptor.ToMessage().ToByteArray());
        return output.WrittenSpan.ToArray();
    }

    public static SnapshotContent Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new SpanReader(bytes);
        byte format = reader.ReadByte();
        if (format != Format)
        {
            throw new MalformedDataException($"install marker format {format} is not known to this version");
        }

        ulong number = reader.ReadVarUInt64();
        var index = new LogIndex(reader.ReadVarUInt64());
        var term = new Term(reader.ReadVarUInt64());
        var parts = new SnapshotPart[reader.ReadVarInt32(Kinds.Count)];
        for (int i = 0; i < parts.Length; i++)
        {
            parts[i] = new SnapshotPart(
                (SnapshotFileKind)reader.ReadByte(), checked((long)reader.ReadVarUInt64()), reader.ReadUInt32());
            if (parts[i].Kind != Kinds[i])
            {
                throw new MalformedDataException($"install marker names a file of kind {parts[i].Kind} at place {i}");
            }
        }

        Region message = Region.Parser.ParseFrom(reader.ReadBytes());
        reader.ExpectEnd();
        return new SnapshotContent(number, RegionDescriptor.FromMessage(message), index, term, parts);
    }
}
